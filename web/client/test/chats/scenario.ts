// Runs the files of sdk/conformance/chats, whose README.md has their format. It also runs in a browser.
import type { ChatMessage, Chats, ChatsOptions } from "../../src/chats/index.js";
import { timeOf } from "../../src/chats/rules/positions.js";
import { adoptedPrefix } from "../../src/chats/rules/timers.js";
import type { Content, IncomingEvent, Lifetime, Protection } from "../../src/index.js";
import { settled, type FakeClient } from "./fake-client.js";
import { sealed, stamp, text } from "./testing.js";

type Args = Record<string, string | undefined>;

/** A command with its arguments, its indented lines and its expected output. */
const commands = /^(\w+)(.*)\n((?: .*\n)*)(?:----\n((?:.+\n)*))?/gm;
const refusal = { code: "permission_denied", reason: "", message: "refused", retryable: false, retryAfterMs: 0 };

function argsOf(line: string): Args {
  const pairs = [...line.matchAll(/(\w+)=(?:("(?:[^"\\]|\\.)*")|(\S+))/g)];
  return Object.fromEntries(pairs.map(([, name, quoted, word]) => [name, quoted ? JSON.parse(quoted) : word]));
}

function contentOf(args: Args): Content {
  if (args.text !== undefined) return text(args.text);
  if (args.edit !== undefined) return { type: "edit", text: args.edit };
  if (args.reaction !== undefined) return { type: "reaction", emoji: args.reaction };
  if (args.timer) return { type: "timer", seconds: Number(args.timer) };
  return args.delete ? { type: "delete" } : sealed;
}

function receiptOf({ delivered = "0", read = "0", undelivered }: Args) {
  const [first = 0, last = 0] = undelivered?.split("-").map(Number) ?? [];
  return { deliveredUpTo: Number(delivered), readUpTo: Number(read), undelivered: last ? [{ first, last }] : [] };
}

function describe({ content, text, protection, edited, reactions, tick }: ChatMessage): string {
  const standIn =
    content.type === "timer" ? `timer ${content.seconds}` : content.type === "raw" ? protection : content.type;
  const warning = (protection === "downgraded" || protection === "unverified") && protection;
  const reacted = reactions.flatMap(({ emoji, users }) => users.map((user) => `${user} ${emoji}`)).sort();
  const labels = [edited && "edited", warning, ...reacted, tick].filter(Boolean).map((label) => ` [${label}]`);
  return (content.type === "text" ? text.replaceAll("\n", "\\n") : `(${standIn})`) + labels.join("");
}

function fail(text: string): never {
  throw new Error(text);
}

/** One run of a program. */
export interface Tab {
  client: FakeClient;
  chats: Chats;
}

/** A pair of store and storage. Each scenario gets a new one. */
export interface Setup {
  /** Returns a client that is not open yet. */
  newClient(): FakeClient | Promise<FakeClient>;
  options?: ChatsOptions;
  /** Whether the chats outlast the program, and whether tabs share them. */
  lasts?: boolean;
  shared?: boolean;
}

/** Returns the commands of one scenario. Those that print return their lines. `ids` has those that the model has chosen. */
function commandsOf(
  { client, chats }: Tab,
  conversation: string,
  ids: Map<string, string>,
  lifetimes: Map<string | undefined, Lifetime | undefined>,
): Record<string, (args: Args, below: Args[]) => unknown> {
  const timeline = chats.timeline(conversation);
  const idOf = (name = "") => ids.get(name) ?? name;
  const nameOf = (id: string) =>
    id.startsWith(adoptedPrefix) ? "adopted" : ([...ids].find((entry) => entry[1] === id)?.[0] ?? id);
  const queued = (name?: string) => client.outbox.find(({ id }) => id === idOf(name)) ?? fail(`${name} is not queued`);
  const shown = (name?: string) => timeline.getSnapshot().messages.filter(({ id }) => !name || id === idOf(name));

  const eventOf = (args: Args): IncomingEvent => ({
    type: "message",
    message: {
      ...stamp(Number(args.time)),
      conversation,
      id: idOf(args.id),
      from: { user: args.from ?? "me", device: args.backend ? 0 : 1 },
      order: Number(args.order),
      content: contentOf(args),
      replyTo: args.target && idOf(args.target),
      protection: args.protection as Protection | undefined,
      replaces: args.replaces ? true : undefined,
      removedBy: args.removedBy,
      lifetime: args.lifetime
        ? { seconds: Number(args.lifetime), clock: args.setAt && stamp(Number(args.setAt)).clock }
        : undefined,
    },
  });

  return {
    message: (args) => client.deliver(eventOf(args)),
    async queue(args) {
      ids.set(args.id ?? "", await timeline.send(contentOf(args)));
      lifetimes.set(args.id, client.outbox.at(-1)?.lifetime);
    },
    lifetime({ id }) {
      const { seconds = 0, clock } = lifetimes.get(id) ?? {};
      return [`${seconds} seconds${clock ? `, set at ${timeOf(clock) / 1000}` : ""}`];
    },
    sent(args) {
      const { content, lifetime } = queued(args.id);
      return client.deliver({ type: "sent", message: { ...eventOf(args).message, content, lifetime } });
    },
    refused: ({ id }) => client.deliver({ type: "failed", message: queued(id), error: refusal }),
    receipt: (args) => client.deliver({ type: "receipt", conversation, by: args.by ?? "", ...receiptOf(args) }),
    readability: ({ id, user = "", readable }) =>
      client.deliver({ type: "readability", conversation, id: idOf(id), users: [user], readable: readable === "true" }),
    read: () => timeline.accept(),
    listed(args) {
      const counts = { order: Number(args.order), unread: Number(args.unread) };
      client.server.inbox = [{ conversation, time: 0, muted: false, ...counts, receipt: receiptOf(args) }];
    },
    async page(_, below) {
      const entries = below.map(eventOf);
      const [listed] = client.server.inbox;
      if (listed) {
        listed.last = entries.at(-1)?.message;
        client.server.entries = entries;
        await client.setState({ synced: true });
      }
      await client.deliverPage(entries);
    },
    clock({ time }) {
      client.server.time = Number(time) * 1000;
      return client.setState({});
    },
    show({ id }) {
      const lines = shown(id).map((message) => `${nameOf(message.id)} ${message.from}: ${describe(message)}`);
      return id ? lines : [...lines, `unread ${chats.list.getSnapshot()[0]?.unread ?? 0}`];
    },
    votes: ({ id }) =>
      shown(id)[0]?.poll?.votes.map(({ option, users }) => [`${option}:`, ...users.toSorted()].join(" ")) ?? [
        "no poll",
      ],
  };
}

class Scenario {
  readonly #ids = new Map<string, string>();
  readonly #lifetimes = new Map<string | undefined, Lifetime | undefined>();
  #first?: Tab;
  #second?: Tab;

  constructor(
    readonly setup: Setup,
    readonly conversation: string,
  ) {}

  /** Whatever a command prints, the second tab must print too, and so must the first after a restart. */
  async run(name: string, args: Args, below: Args[], expected?: string): Promise<void> {
    this.#first ??= await this.#open();
    if (this.setup.shared) this.#second ??= await this.#open(this.#first.client, { status: "offline" });
    const runIn = async (tab: Tab) => {
      const command =
        commandsOf(tab, this.conversation, this.#ids, this.#lifetimes)[name] ?? fail(`unknown command ${name}`);
      const output = await command(args, below);
      await settled();
      return Array.isArray(output) ? output.map((line) => `${line}\n`).join("") : "";
    };
    const check = (where: string, output: string) =>
      output === expected || fail(`${where} shows\n${output}in place of\n${expected}`);

    const output = await runIn(this.#first);
    if (expected === undefined) return;
    check("the tab", output);

    if (this.#second) {
      // Nothing says when a message between tabs has arrived.
      const deadline = Date.now() + 30_000;
      while ((await runIn(this.#second)) !== expected && Date.now() < deadline);
      check("the second tab", await runIn(this.#second));
    }
    if (this.setup.lasts) {
      await this.#first.client.close();
      this.#first = await this.#open(this.#first.client);
      check("the restarted tab", await runIn(this.#first));
    }
  }

  async close(): Promise<void> {
    await this.#second?.client.close();
    await this.#first?.client.close();
  }

  async #open(other?: FakeClient, state?: Partial<FakeClient["state"]>): Promise<Tab> {
    const client = await this.setup.newClient();
    if (other) {
      const { server, outbox } = other;
      Object.assign(client, { server, outbox: state ? [] : outbox, state: { ...client.state, ...state } });
    }
    const chats = await client.open(this.setup.options);
    chats.timeline(this.conversation).subscribe(() => undefined);
    await settled();
    return { client, chats };
  }
}

/** Rejects at the first output that differs from the file's. */
export async function runScenarios(file: string, source: string, newSetup: () => Setup): Promise<void> {
  let scenario: Scenario | undefined;
  try {
    for (const { 1: name = "", 2: line = "", 3: below = "", 4: expected, index } of source.matchAll(commands)) {
      if (name === "chat") {
        await scenario?.close();
        scenario = new Scenario(newSetup(), argsOf(line).with ?? "");
        continue;
      }
      const at = `${file}:${source.slice(0, index).split("\n").length}`;
      await (scenario ?? fail(`${at}: no chat is open`))
        .run(name, argsOf(line), below.split("\n").filter(Boolean).map(argsOf), expected)
        .catch((cause: unknown) => Promise.reject(new Error(`${at}: ${String(cause)}`, { cause })));
    }
  } finally {
    await scenario?.close();
  }
}
