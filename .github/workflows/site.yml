# Publishes the manual on GitHub Pages (docs/site.md).
name: Site

on:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: pages

jobs:
  build:
    runs-on: ubuntu-latest
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git mkdocs mkdocs-material
      - uses: actions/checkout@v4
      - run: mkdocs build
      - uses: actions/upload-pages-artifact@v3
        with:
          path: artifacts/site

  publish:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v4
