// Asks the browser for a passkey when a form with a PasskeyFields component is sent.
"use strict";

async function askForPasskey(form, field) {
  const problem = form.querySelector("[data-passkey-problem]");
  const options = JSON.parse(field.dataset.options);
  problem.hidden = true;
  try {
    const credential = await (options.user
      ? navigator.credentials.create({ publicKey: PublicKeyCredential.parseCreationOptionsFromJSON(options) })
      : navigator.credentials.get({ publicKey: PublicKeyCredential.parseRequestOptionsFromJSON(options) }));
    field.value = JSON.stringify(credential);
    form.submit();
  } catch (error) {
    problem.textContent = {
      NotAllowedError: problem.dataset.cancelled,
      InvalidStateError: problem.dataset.duplicate,
      SecurityError: problem.dataset.insecure,
    }[error.name] ?? problem.dataset.unsupported;
    problem.hidden = false;
  }
}

document.addEventListener("submit", (event) => {
  const field = event.target.querySelector("input[data-options]");
  if (field) {
    event.preventDefault();
    askForPasskey(event.target, field);
  }
});
