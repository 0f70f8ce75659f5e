import { Chat } from "./chat.js";
import { call, connect, content, decode, encode } from "./rookery.js";

/** @import { Frame, Message } from "./rookery.js" */
/** @typedef {{ number: string, item: string, price: number, agreed: boolean }} Order */

/** @type {Record<string, string>} */
const names = { maya: "Maya · buyer", tom: "Tom · seller", sam: "Sam · support", assistant: "Assistant · bot" };
/** @type {{ group: string, data: Order }[]} */
let orders = [];
let me = { user: "", session: "", token: "" }; // session is for the shop, and token for Rookery
let chat = new Chat();
let draftTimer = 0;

const $ = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const report = (text = "") => void ($("problem").textContent = text);
addEventListener("unhandledrejection", (event) => report(event.reason.message));

/** Strings become text nodes, so nobody's text is read as HTML. @param {string} tag @param {object} properties @param {(Node | string)[]} children */
function h(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

/** Ignores the second half of a double click, which may hit the next message's button. @param {string} label @param {() => unknown} act */
const action = (label, act) => h("button", { onclick: (/** @type {MouseEvent} */ click) => click.detail > 1 || act() }, label);

/** @param {Message} m @param {Order} order */
function bubble(m, order) {
  const from = m.from.user;
  const time = new Date(Number(BigInt(m.time) >> 16n)).toLocaleTimeString([], { timeStyle: "short" });
  const article = h("article", { className: from === me.user ? "mine" : from === "assistant" ? "bot" : "" }, h("small", {}, `${names[from] ?? from} · ${time}`));
  article.classList.toggle("mention", m.mentions?.includes(me.user) ?? false);
  const { type, data, text } = (m.kind === "CUSTOM" && content(m).custom) || {};
  if (type === "offer" && Number.isInteger(data?.price)) {
    article.classList.add("offer");
    article.append("Offer", h("b", {}, `€${data.price}`));
    const accept = () => call(me.session, "POST", `/api/orders/${order.number}/accept/${m.id}`);
    if (me.user === "tom" && !order.agreed) article.append(action("Accept", accept));
  } else {
    article.append(h("div", { dir: "auto" }, m.kind === "TEXT" ? decode(m.payload) : typeof text === "string" ? text : "This message cannot be shown here."));
  }
  const remove = () => call(me.session, "DELETE", `/api/support/${chat.group}/messages/${m.id}`).then(() => open());
  if (me.user === "sam") article.append(action("Remove", remove));
  return article;
}

function render() {
  const order = orders.find(({ group }) => group === chat.group)?.data;
  if (!order) return;
  $("orders").replaceChildren(...orders.map(({ group, data }) =>
    h("button", { onclick: () => open(group), ariaCurrent: group === chat.group }, h("b", {}, data.item), h("small", {}, `Order ${data.number} · €${data.price}`))));
  $("order").replaceChildren(h("h1", {}, order.item), h("span", { className: "badge" }, order.agreed ? "Agreed" : "Open to offers"), h("b", {}, `€${order.price}`));
  $("messages").replaceChildren(...chat.messages.map((m) => bubble(m, order)));
  renderDrafts();
  $("earlier").hidden = !chat.before;
  $("offer").hidden = me.user !== "maya" || order.agreed;
}

function renderDrafts() {
  for (const old of document.querySelectorAll(".draft")) old.remove();
  $("messages").append(...chat.drafts.map((t) => h("article", { className: "bot draft", ariaBusy: true }, h("small", {}, names[t.from.user] ?? t.from.user), t.draft ?? "")));
  clearTimeout(draftTimer);
  if (chat.drafts.length > 0) draftTimer = setTimeout(renderDrafts, 1000); // its writer may have given up
}

/** Loads the next older page. Members ask Rookery, and support asks the shop. */
async function loadPage(into = chat) {
  const path = `${into.group}/messages${into.before && `?before=${into.before}`}`;
  /** @type {{ messages?: Frame[], before?: string }} */
  const page = await (me.token ? call(me.token, "GET", `/v1/conversations/${path}`) : call(me.session, "GET", `/api/support/${path}`));
  for (const { deliver } of page.messages ?? []) if (deliver) into.add(deliver);
  into.before = page.before ?? "";
  render();
}

async function loadOrders() {
  orders = await call(me.session, "GET", "/api/orders");
  render();
}

function open(group = chat.group) {
  chat = new Chat(group);
  render();
  return loadPage();
}

/** @param {Frame} frame */
function onFrame({ welcome, deliver, typing, groupEvent }) {
  if (welcome) report();
  if (groupEvent) void loadOrders(); // the order's data may have changed
  if (typing) {
    chat.type(typing);
    renderDrafts();
  } else if (deliver) {
    chat.add(deliver);
    render();
  }
}

/** Makes a form send messages. @param {HTMLElement} form @param {(value: string) => { kind: string, payload: string }} compose */
function sends(form, compose) {
  const input = /** @type {HTMLInputElement} */ (form.firstElementChild);
  let id = ""; // the same text keeps its id, so sending it again after an error shows it once
  input.oninput = () => (id = crypto.randomUUID());
  form.onsubmit = async (event) => {
    event.preventDefault();
    const message = { id, to: { group: chat.group }, ...compose(input.value) };
    const { order, time } = await call(me.token, "POST", "/v1/messages", message);
    if (id === message.id) input.value = "";
    chat.add({ ...message, from: { user: me.user }, conversation: message.to, order, time });
    report();
    render();
  };
}

sends($("say"), (text) => ({ kind: "TEXT", payload: encode(text), mentions: Object.keys(names).filter((user) => new RegExp(`\\B@${user}\\b`, "i").test(text)) }));
sends($("offer"), (price) => ({ kind: "CUSTOM", payload: encode(JSON.stringify({ custom: { type: "offer", data: { price: Number(price) }, text: `Offer: €${price}` } })) }));
$("earlier").onclick = () => loadPage();
$("refresh").onclick = () => loadOrders().then(() => open());

for (const button of $("login").querySelectorAll("button")) {
  button.onclick = async () => {
    $("login").hidden = true;
    $("leave").hidden = false;
    me = await call("", "POST", `/api/login/${button.value}`);
    await loadOrders();
    await open(orders[0]?.group);
    $("who").textContent = names[me.user] ?? "";
    $("say").hidden = !me.token;
    $("refresh").hidden = Boolean(me.token);
    $("shop").hidden = false;
    // What was sent since the device was linked waits in its mailbox, so nothing falls between the two.
    if (me.token) connect(me.token, onFrame, report);
  };
}
