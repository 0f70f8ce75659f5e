import { ServerClock } from "./clock.js";
import { present } from "./content.js";
import { millisOf } from "./convert.js";
import { hasCode, problem, problemOf, type Problem } from "./errors.js";
import type { GoAway, ServerFrame } from "./gen/rookery/client/v1/client_pb.js";
import { accountDeleted, loggedOut, type Login } from "./login.js";
import { Socket, type Session } from "./socket.js";
import { backoff, jitter, Timer } from "./timer.js";
import type { ConnectionState, Rule } from "./types.js";
import { version } from "./version.js";

/** The close codes of docs/protocol.md that the client treats specially. */
const closeCode = { unavailable: 1013, unauthenticated: 4101, displaced: 4102, unlinked: 4103 };
const stableAfter = 30_000;
const lateHelloTimeout = 30_000;
const leaveTimeout = 10_000;
/** This wait in a goAway means that the node spreads its clients over time, so they need no random wait. */
const pacedWait = 1;

export interface ConnectionListener {
  /** Reports whether another tab connects by now, which a hello would displace. */
  isReplaced?: () => Promise<boolean>;
  /** Returns the seq for the hello. */
  begin(): number;
  /** The server does not know that seq. */
  rewind(): void;
  frame(frame: ServerFrame): void;
  changed(state: ConnectionState): void;
  /** Connecting again would not help. */
  failed(error: Problem): void;
}

/** Stays connected: it backs off, renews the token, and moves between nodes. */
export class Connection {
  session: Session | undefined;
  readonly clock = new ServerClock();
  readonly #WebSocket: typeof WebSocket;
  readonly #login: Login;
  readonly #clientName: string;
  readonly #listener: ConnectionListener;
  readonly #retry = new Timer();
  readonly #renewal = new Timer();
  #stopped = false;
  #asleep = false;

  // Of the current attempt.
  #socket: Socket | undefined;
  #base: string;
  #token = "";
  #greeted = false;
  #welcomedAt: number | undefined;
  #goAway: GoAway | undefined;

  #failures = 0;
  #retryAt = 0;
  /** The token that the server refused last, and how many it refused in a row. */
  #refusedToken = "";
  #refusals = 0;
  /** Until then, the hello of an abandoned connection may still arrive and displace a newer one. */
  #lateHelloUntil = 0;

  constructor(WebSocketClass: typeof WebSocket, login: Login, listener: ConnectionListener, clientName = `rookery-js/${version}`) {
    this.#clientName = clientName;
    this.#WebSocket = WebSocketClass;
    this.#login = login;
    this.#listener = listener;
    this.#base = login.http.current;
  }

  start(): void {
    this.#planRenewal();
    void this.#connect();
  }

  /** Shortens the backoff, or checks the open connection. */
  wake(): void {
    this.#asleep = false;
    if (this.#socket) return this.#socket.probe();
    // A timer stands still while the computer sleeps, so one that is overdue may be far from its end.
    const [soon, left] = [jitter(), this.#retryAt - Date.now()];
    if (this.#retry.pending && (soon < left || left < 0)) this.#retryIn(soon);
  }

  /** Ends the open connection, and makes no other until `wake`. */
  sleep(): void {
    this.#asleep = true;
    this.drop("the app is in the background");
  }

  /** Ends the open connection. The next one follows the backoff. */
  drop(why: string): void {
    this.#socket?.drop(why);
  }

  /** Replaces the open connection at once, for a cause that is this client's own. */
  restart(why: string): void {
    this.drop(why);
    if (this.#retry.pending) void this.#connect();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.session = undefined;
    this.#retry.clear();
    this.#renewal.clear();
    await this.#socket?.close();
  }

  #planRenewal(): void {
    if (this.#stopped) return;
    this.#renewal.set(this.#login.renewIn(this.clock.ahead), () => {
      // If this keeps failing, the server ends the connection when the token expires, and #connect takes over.
      const next = (): void => this.#planRenewal();
      this.#login.renew(this.#login.token).then(next, next);
    });
  }

  async #connect(): Promise<void> {
    this.#retry.clear();
    this.#listener.changed({ status: "connecting", synced: false });
    try {
      if (this.#refusedToken === this.#login.token) await this.#login.renew(this.#refusedToken);
      this.#refusedToken = "";
      if (this.#asleep) this.#waitForWake();
      else if (!this.#stopped) this.#dial();
    } catch (e) {
      const error = problemOf(e, "network");
      if (hasCode(e, "unauthenticated", "permission_denied", "store")) this.#listener.failed(error);
      else this.#wait(Math.max(error.retryAfterMs + jitter(), backoff(this.#failures++)), error);
    }
  }

  #dial(): void {
    this.#greeted = false;
    this.#welcomedAt = this.#goAway = undefined;
    const hello = (): void => {
      this.#greeted = true;
      this.#token = this.#login.token;
      const acked = this.#listener.begin();
      socket.send({ case: "hello", value: { token: this.#token, client: this.#clientName, acked: BigInt(acked) } }, (error) => {
        if (error.code === "invalid_argument" && acked > 0) this.#listener.rewind();
        this.#greeted = false;
        socket.drop(error.message);
      });
    };
    const opened = (): void => {
      const { isReplaced } = this.#listener;
      if (!isReplaced) return hello();
      void isReplaced().then((replaced) => {
        if (!replaced && !this.#stopped && this.#socket === socket) hello();
      });
    };
    const socket = (this.#socket = new Socket(this.#WebSocket, this.#base, opened, {
      frame: (frame) => this.#frame(socket, frame),
      ended: (code, why) => this.#ended(code, why),
    }));
  }

  #frame(socket: Socket, frame: ServerFrame): void {
    const { body } = frame;
    if (body.case === "welcome") {
      this.session = socket;
      this.#welcomedAt = Date.now();
      this.#refusals = 0;
      this.clock.connected(body.value.time ? Number(body.value.time >> 16n) - Date.now() : 0);
      if (this.clock.ahead) this.#planRenewal();
      this.#login.http.current = this.#base;
      const { history, cannot, timeToLive } = body.value;
      this.#listener.changed({ status: "online", synced: false, ...(history && { history }), ...present({ cannot: cannot as Rule[], timeToLiveMs: millisOf(timeToLive) }) });
    } else if (body.case === "goAway") {
      this.#goAway = body.value;
      this.#retry.set(leaveTimeout, () => socket.drop(body.value.reason));
    } else {
      this.#listener.frame(frame);
    }
  }

  #ended(code: number, why: string): void {
    this.#socket = this.session = undefined;
    this.clock.disconnected();
    const now = Date.now();
    const welcomed = this.#welcomedAt !== undefined;
    // An overloaded node may welcome a client and close at once; that does not reset the backoff.
    if (this.#welcomedAt !== undefined && (code !== closeCode.unavailable || now - this.#welcomedAt >= stableAfter)) this.#failures = 0;

    if (code === closeCode.displaced && now < this.#lateHelloUntil) {
      this.#lateHelloUntil = 0;
    } else if (code === closeCode.displaced) {
      return this.#listener.failed(problem("displaced", "another program has connected as this device"));
    } else if (code === closeCode.unlinked) {
      return this.#listener.failed(problemOf(why.includes(accountDeleted) ? loggedOut(accountDeleted) : loggedOut()));
    } else if (code === closeCode.unauthenticated) {
      this.#refusedToken = this.#token;
      const firstWait = welcomed ? jitter() : 0; // the attempt of a refused hello has had its jitter
      return this.#wait(this.#refusals++ === 0 ? firstWait : backoff(this.#refusals), problem("unauthenticated", why, { retryable: true }));
    } else if (code >= 4100 && code < 4200) {
      return this.#listener.failed(problem("protocol", why));
    }

    if (this.#greeted && !welcomed) this.#lateHelloUntil = now + lateHelloTimeout;
    const { http } = this.#login;
    const [alternate] = http.usable(this.#goAway?.alternates ?? []);
    if (alternate) this.#base = alternate;
    else if (!welcomed || code === closeCode.unavailable) this.#base = http.after(this.#base);
    const error = problem(code === closeCode.unavailable ? "unavailable" : "network", why, { retryable: true });
    if (welcomed && this.#goAway?.reconnectAfterMs === pacedWait) return this.#wait(pacedWait, error);
    this.#wait(Math.max((this.#goAway?.reconnectAfterMs ?? 0) + jitter(), backoff(this.#failures++)), error);
  }

  #wait(ms: number, error: Problem): void {
    if (this.#stopped) return;
    if (this.#asleep) return this.#waitForWake();
    this.#retryIn(ms);
    this.#listener.changed({ status: "offline", synced: false, retryAt: this.#retryAt, error });
  }

  #waitForWake(): void {
    if (this.#stopped) return;
    this.#retryIn(Infinity);
    this.#listener.changed({ status: "offline", synced: false });
  }

  #retryIn(ms: number): void {
    this.#retryAt = Date.now() + Math.round(ms);
    this.#retry.set(ms, () => void this.#connect());
  }
}
