// Conveniences for the console. Every page works without this script.
"use strict";

// English pages keep the browser's own format. So does a host's language whose tag the browser rejects.
function timeLocale() {
  try {
    return document.documentElement.lang === "en" ? [] : Intl.getCanonicalLocales(document.documentElement.lang);
  } catch {
    return [];
  }
}

const localTime = (hasSeconds) => new Intl.DateTimeFormat(timeLocale(), {
  year: "numeric", month: "short", day: "numeric", hour: "2-digit", minute: "2-digit",
  second: hasSeconds ? "2-digit" : undefined, timeZoneName: "short", hourCycle: "h23",
});
const timeFormats = { minutes: localTime(false), seconds: localTime(true) };

// Shows times in the browser's time zone, and shows the buttons that need a script.
function enhance() {
  for (const time of document.querySelectorAll("time[data-local]")) {
    time.title = time.textContent;
    time.textContent = timeFormats[time.dataset.local].format(new Date(time.dateTime));
    delete time.dataset.local;
  }
  for (const button of document.querySelectorAll("button[data-copy][hidden]")) {
    button.hidden = false;
  }
  for (const part of document.querySelectorAll("[data-select-all][hidden]")) {
    part.hidden = false;
  }
  for (const list of document.querySelectorAll("select[data-local-zone]")) {
    const zone = timeFormats.minutes.resolvedOptions().timeZone;
    list.value = [...list.options].some((option) => option.value === zone) ? zone : list.value;
    delete list.dataset.localZone;
  }
}

async function copy(button) {
  const list = button.dataset.copy && document.querySelector(button.dataset.copy);
  const value = list || button.parentElement.querySelector("code");
  const status = button.querySelector("[role=status]");
  try {
    await navigator.clipboard.writeText(list ? list.innerText : value.textContent);
    status.textContent = document.body.dataset.copied;
  } catch {
    // Browsers offer the clipboard only to pages that were loaded over HTTPS.
    getSelection().selectAllChildren(value);
    status.textContent = document.body.dataset.selected;
  }
  setTimeout(() => { status.textContent = ""; }, 2000);
}

function setBusy(form, isBusy) {
  form.toggleAttribute("data-busy", isBusy);
  form.querySelector(".busy")?.toggleAttribute("hidden", !isBusy);
}

// Asks for the percentage of a slow form once a second. A node that is not doing the work returns none.
async function followProgress(form) {
  const busy = form.querySelector(".busy[data-progress]");
  while (busy && form.hasAttribute("data-busy")) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const text = await fetch(busy.dataset.progress).then((response) => response.text()).catch(() => "");
    if (/^\d+$/.test(text)) {
      const bar = Object.assign(busy.querySelector("progress"), { max: 100, value: Number(text) });
      (busy.querySelector("span") ?? bar.insertAdjacentElement("beforebegin", document.createElement("span")))
        .textContent = `${text}%`;
    }
  }
}

document.addEventListener("click", (event) => {
  const button = event.target.closest("button[data-copy]");
  if (button) {
    copy(button);
  }
});

// Shows the progress bar of a slow form, and ignores a second click on its button.
document.addEventListener("submit", (event) => {
  const form = event.target;
  if (form.hasAttribute("data-busy")) {
    event.preventDefault();
  } else if (!event.defaultPrevented && form.querySelector(".busy")) {
    setBusy(form, true);
    followProgress(form);
  }
});

// Refuses a file that is too large before it is uploaded.
document.addEventListener("change", ({ target }) => {
  if (target.dataset?.maxBytes) {
    const max = Number(target.dataset.maxBytes);
    const tooLarge = document.body.dataset.tooLarge.replace("{size}", `${max / 2 ** 20} MiB`);
    target.setCustomValidity(target.files[0]?.size > max ? tooLarge : "");
    target.reportValidity();
  }
});

// Fills a field's list with the names that contain its text, once typing pauses.
document.addEventListener("input", async ({ target }) => {
  if (target.dataset?.suggest) {
    const text = target.value;
    await new Promise((resolve) => setTimeout(resolve, 250));
    const url = new URL(target.dataset.suggest, location.href);
    url.searchParams.set("q", text);
    const response = text === target.value && await fetch(url, { redirect: "error" }).catch(() => null);
    if (response?.ok && text === target.value) {
      const rows = (await response.text()).split("\n").map((line) => line.split("\t"));
      target.list.replaceChildren(...rows.map(([value, label]) => new Option(label, value)));
    }
  }
});

// Selects all rows of a list, or none.
document.addEventListener("change", ({ target }) => {
  if (target.closest("[data-select-all]")) {
    target.form.querySelectorAll("td input[type=checkbox]").forEach((box) => { box.checked = target.checked; });
  }
});

// The back button restores a page as it was left.
addEventListener("pageshow", () => document.querySelectorAll("form[data-busy]").forEach((f) => setBusy(f, false)));

// A part that refreshes itself must not close a dialog or take the keyboard focus away.
document.addEventListener("htmx:after:request", (event) => {
  const part = event.detail.ctx.sourceElement;
  if (part.matches("[data-live]") && part.querySelector(":popover-open, :focus")) {
    event.preventDefault();
  }
});

enhance();
new MutationObserver(enhance).observe(document.body, { childList: true, subtree: true });
