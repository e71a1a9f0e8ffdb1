# The manual as a site. "mkdocs build" writes it to artifacts/site, and "mkdocs serve" shows it.
# The navigation comes from docs/README.md. See docs/site.md.
site_name: MailCluster
site_description: The manual of MailCluster, a mail server for hosting providers
site_dir: artifacts/site
use_directory_urls: false
strict: true

theme:
  name: material
  custom_dir: site/theme
  font: false # the theme would load its fonts from Google
  icon:
    logo: material/email-multiple
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Switch to light mode}

extra:
  generator: false

plugins:
  - search:
      separator: '[\s\-/_]+'

hooks:
  - site/layout.py
  - site/github_markdown.py
  - site/examples.py
  - site/link_check.py
  - site/search_index.py
  - site/setting_anchors.py

watch: [site, CHANGELOG.md, CONTRIBUTING.md, SECURITY.md]

markdown_extensions:
  - sane_lists
  - tables
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
      # Gives the same anchors as GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
