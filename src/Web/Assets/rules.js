// Adds and removes the conditions and actions of a filter rule. Without this script, each list has one spare row.
"use strict";

// The data attributes of a row that have the translated label of its target.
const targetLabels = { file: "file", copy: "copyTo", redirect: "copyTo", reject: "reason" };

// Shows only the fields that the row's action needs.
function showFields(row) {
  const [action, folder, target] = ["then", "folder", "target"].map((name) => row.querySelector(`[name^=${name}]`));
  if (action) {
    const label = action.value === "file" && folder.value ? undefined : row.dataset[targetLabels[action.value]];
    folder.parentElement.hidden = action.value !== "file";
    target.parentElement.hidden = !label;
    target.previousElementSibling.textContent = label ?? "";
  }
}

function copyRow(spare, number) {
  const row = spare.cloneNode(true);
  for (const field of row.querySelectorAll("[name]")) {
    field.name = field.name.replace(/\d+$/, number);
    field.id = field.previousElementSibling.htmlFor = `row-${field.name}`;
  }
  return row;
}

for (const list of document.querySelectorAll(".rows")) {
  list.querySelectorAll("button").forEach((button) => { button.hidden = false; });
  list.querySelectorAll(".row").forEach(showFields);
  const add = list.querySelector("[data-add-row]");
  const spare = list.removeChild(add.previousElementSibling);
  let next = Number(spare.dataset.row);
  add.addEventListener("click", () => list.insertBefore(copyRow(spare, next++), add).querySelector("select").focus());
  list.addEventListener("change", () => list.querySelectorAll(".row").forEach(showFields));
  list.addEventListener("click", ({ target }) => {
    if (target.matches("[data-remove-row]")) {
      target.closest(".row").remove();
      add.focus();
    }
  });
}
