// What the shop's views share.

/** @type {Record<string, string>} */
export const names = { maya: "Maya · buyer", tom: "Tom · seller", sam: "Sam · support", assistant: "Assistant · bot" };
export const me = { user: "", session: "" };

export const $ = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
addEventListener("unhandledrejection", (event) => ($("problem").textContent = event.reason.message));

/** Strings become text nodes, so nobody's text is read as HTML. @param {string} tag @param {object} properties @param {(Node | string)[]} children */
export function h(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/** Ignores the second half of a double click, which may hit the next message's button. @param {string} label @param {() => unknown} act */
export const action = (label, act) => h("button", { onclick: (/** @type {MouseEvent} */ click) => click.detail > 1 || act() }, label);

/** Calls the shop's backend. @param {string} method @param {string} path */
export async function call(method, path) {
  const response = await fetch(path, { method, headers: { Authorization: `Bearer ${me.session}` } });
  if (!response.ok) throw new Error((await response.json().catch(() => ({}))).detail ?? response.statusText);
  $("problem").textContent = "";
  return response.json();
}
