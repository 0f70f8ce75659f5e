// One call, from ringing to its end.
//
//   caller   calling --accept--> connecting --> active --> ended
//   callee   ringing --user----> connecting --> active --> ended
//
// No address leaves either side before the callee has accepted.
//
// Signals are not stored, and a sender cannot tell that the other side is reconnecting. So each side
// repeats its last step until the call connects, and answers a repetition after the end with `end`.

import { signal } from "@preact/signals";
import { type CallSignal, DescriptionJoiner, type EndReason, splitDescription } from "./signals";

const REPEAT_MS = 2000;
const RING_FOR_MS = 45_000;
/** The callee stops ringing if the caller has gone without a word. */
const RING_SILENCE_MS = 8000;
const CONNECT_WITHIN_MS = 30_000;
const MAX_EARLY_CANDIDATES = 256;
/** Keeps the repetitions within the server's rate of signals. Further candidates are sent once. */
const MAX_REPEATED = 64;
const MAX_RECENT_CALLS = 64;

export type Phase = "calling" | "ringing" | "connecting" | "active" | "ended";
export type Outcome = EndReason | "unanswered" | "elsewhere" | "media";
export type Facing = "user" | "environment";

/** What a call needs from the browser and the server. */
export interface Line {
  /** Drops the signal while offline. */
  send(user: string, signal: CallSignal): void;
  media(video: boolean): Promise<MediaStream>;
  camera(facing: Facing): Promise<MediaStreamTrack | undefined>;
  /** The ICE servers, with a new TURN credential. */
  servers(): Promise<RTCConfiguration>;
  connection(servers: RTCConfiguration): RTCPeerConnection;
  /** Tells a user who was rung and did not answer. */
  missed(user: string, video: boolean): void;
  newId(): string;
}

export class Call {
  readonly phase = signal<Phase>("ringing");
  readonly local = signal<MediaStream | undefined>(undefined);
  readonly remote = signal<MediaStream | undefined>(undefined);
  readonly facing = signal<Facing>("user");
  outcome?: Outcome;
  startedAt?: number;
  caller = false;

  private endpoint = "";
  private round?: number;
  private lastOffer?: string;
  /** The `accept`, or else the latest description and its candidates. */
  private lastStep: CallSignal[] = [];
  private connectedSinceStep = false;
  private sentEnd?: CallSignal;
  private pc?: RTCPeerConnection;
  private switching = false;
  private readonly joiner = new DescriptionJoiner();
  private readonly early: RTCIceCandidateInit[] = [];
  private steps = Promise.resolve();
  private deadline?: ReturnType<typeof setTimeout>;
  private repeat?: ReturnType<typeof setInterval>;

  constructor(private readonly line: Line, readonly peer: string, readonly video: boolean, public id: string) {}

  /** Rings the peer, once the microphone is ready. */
  dial(): void {
    this.caller = true;
    this.phase.value = "calling";
    this.step(async () => {
      if (!(await this.prepare()) || !this.caller) return;
      const ring = () => this.line.send(this.peer, { call: this.id, type: "ring", video: this.video });
      ring();
      this.repeat = setInterval(ring, REPEAT_MS);
      this.within(RING_FOR_MS, () => this.end("unanswered", "hangup"));
    });
  }

  accept(): void {
    if (this.phase.value !== "ringing") return;
    this.connecting();
    this.step(async () => {
      if (!this.pc && !(await this.prepare())) return;
      this.endpoint = this.line.newId();
      this.sendStep([{ call: this.id, type: "accept", endpoint: this.endpoint }]);
    });
  }

  /** When two users ring each other at once, the call with the lower id goes on. */
  crossedBy(id: string): void {
    if (id > this.id) return;
    this.id = id;
    this.caller = false;
    this.phase.value = "ringing";
    this.accept();
  }

  hangUp(): void {
    const reason = this.phase.value === "ringing" ? "declined" : "hangup";
    this.end(reason, reason);
  }

  /** Changes between the front and the rear camera. If the other does not open, it returns to the first, and rejects. */
  async switchCamera(): Promise<void> {
    if (this.switching) return;
    this.switching = true;
    const before = this.facing.value;
    try {
      await this.openCamera(before === "user" ? "environment" : "user");
    } catch (error) {
      await this.openCamera(before);
      throw error;
    } finally {
      this.switching = false;
    }
  }

  private async openCamera(facing: Facing): Promise<void> {
    const sender = this.pc?.getSenders().find(({ track }) => track?.kind === "video");
    const old = this.local.value?.getVideoTracks()[0];
    if (!sender || !old || this.outcome) return;
    old.stop(); // a phone opens one camera at a time
    const track = await this.line.camera(facing);
    if (!track || this.phase.value === "ended") return track?.stop();

    track.enabled = old.enabled;
    this.local.value = new MediaStream([...(this.local.value?.getAudioTracks() ?? []), track]);
    this.facing.value = facing;
    await sender.replaceTrack(track);
  }

  receive(s: CallSignal): void {
    const phase = this.phase.value;
    if (phase === "ended") {
      const waits = s.type === "ring" || s.type === "accept" || (s.type === "sdp" && s.endpoint === this.endpoint);
      if (waits && this.sentEnd) this.line.send(this.peer, this.sentEnd);
    } else if (s.type === "ring") {
      // The wait has two parts, so that after the page has stalled, the rings that are still being decrypted count.
      if (phase === "ringing") this.within(RING_SILENCE_MS - REPEAT_MS, () => this.within(REPEAT_MS, () => this.end("unanswered")));
    } else if (s.type === "end") {
      if (phase === "calling") this.end(s.reason, "hangup"); // the callee's other devices still ring
      else if (this.caller && s.endpoint && s.endpoint !== this.endpoint) return;
      else if (!this.caller || s.reason === "hangup" || s.reason === "failed") this.end(s.reason);
    } else if (s.type === "accept" && phase !== "calling") {
      // An empty offer tells a late device that another has the call.
      if (this.caller && s.endpoint !== this.endpoint) this.line.send(this.peer, { call: this.id, type: "sdp", endpoint: this.endpoint, text: "", part: 0, parts: 0 });
    } else if (s.type === "accept") {
      this.endpoint = s.endpoint;
      this.connecting();
      this.step(() => this.describe());
    } else if (s.endpoint !== this.endpoint) {
      if (!this.caller) this.end("elsewhere");
    } else if (s.type === "sdp") {
      const sdp = this.joiner.add(s);
      if (sdp !== undefined) this.step(() => this.takeDescription(sdp, s.round));
    } else {
      this.step(() => this.takeCandidate({ candidate: s.candidate, sdpMid: s.mid }));
    }
  }

  /** Runs WebRTC's asynchronous steps one at a time, in the order of their signals. */
  private step(run: () => Promise<void>): void {
    this.steps = this.steps.then(() => (this.outcome ? undefined : run())).catch(() => this.end("failed", "failed"));
  }

  private within(ms: number, expired: () => void): void {
    clearTimeout(this.deadline);
    this.deadline = setTimeout(expired, ms);
  }

  private connecting(): void {
    clearInterval(this.repeat);
    this.phase.value = "connecting";
    this.repeat = setInterval(() => this.connectedSinceStep || this.repeatStep(), REPEAT_MS);
    // A callee without an offer says nothing, because another device may have the call.
    this.within(CONNECT_WITHIN_MS, () => this.end("failed", this.caller || this.lastOffer ? "failed" : undefined));
  }

  private sendStep(signals: CallSignal[]): void {
    if (this.outcome) return;
    this.lastStep = signals;
    this.connectedSinceStep = false;
    this.repeatStep();
  }

  private repeatStep(): void {
    for (const s of this.lastStep) this.line.send(this.peer, s);
  }

  /** The list of ICE servers comes from the server, which may be away for a moment. */
  private async fetchServers(patienceMs: number): Promise<RTCConfiguration | undefined> {
    for (let waited = 0; !this.outcome; waited += REPEAT_MS) {
      try {
        return await this.line.servers();
      } catch (error) {
        if (waited >= patienceMs) throw error;
        await new Promise((resolve) => setTimeout(resolve, REPEAT_MS));
      }
    }
    return undefined;
  }

  /** An ICE restart needs a new relay, and the TURN credential may have expired. Only the call's deadline ends the wait, because the old path may recover. */
  private async renewServers(): Promise<void> {
    const servers = await this.fetchServers(Infinity);
    try {
      this.pc?.setConfiguration({ ...this.pc.getConfiguration(), ...servers });
    } catch {
      // A browser that refuses the change can still try with the servers that it has.
    }
  }

  /** Returns false if the call has ended meanwhile. */
  private async prepare(): Promise<boolean> {
    const stream = await this.line.media(this.video).catch(() => undefined);
    if (!stream) {
      this.end("media"); // without a signal, so that another device of the callee can still answer
      return false;
    }
    this.local.value = stream;
    const servers = await this.fetchServers(CONNECT_WITHIN_MS);
    const pc = servers && this.line.connection(servers);
    this.pc = pc;
    if (!pc || this.outcome) {
      this.release();
      return false;
    }
    for (const track of stream.getTracks()) pc.addTrack(track, stream);
    if (this.caller && this.video && stream.getVideoTracks().length === 0) pc.addTransceiver("video", { direction: "recvonly" });
    pc.ontrack = ({ streams }) => (this.remote.value = streams[0]);
    pc.onicecandidate = ({ candidate: c }) => {
      if (!c?.candidate) return;
      const s: CallSignal = { call: this.id, type: "candidate", endpoint: this.endpoint, candidate: c.candidate, mid: c.sdpMid ?? "0" };
      if (this.lastStep.length < MAX_REPEATED) this.lastStep.push(s);
      this.line.send(this.peer, s);
    };
    pc.onconnectionstatechange = () => this.connectionChanged(pc);
    return true;
  }

  private connectionChanged(pc: RTCPeerConnection): void {
    if (this.outcome) return;
    if (pc.connectionState === "connected") {
      clearTimeout(this.deadline);
      clearInterval(this.repeat);
      this.connectedSinceStep = true;
      this.startedAt ??= Date.now();
      this.phase.value = "active";
    } else if (pc.connectionState === "disconnected" || pc.connectionState === "failed") {
      if (this.phase.value === "active") this.connecting();
      if (!this.caller) return;
      this.step(async () => {
        await this.renewServers();
        pc.restartIce(); // one side may have moved to another network
        await this.describe();
      });
    }
  }

  /** Sends the caller's offer or the callee's answer. */
  private async describe(): Promise<void> {
    await this.pc?.setLocalDescription();
    if (this.caller) this.round = (this.round ?? 0) + 1;
    this.sendStep(splitDescription(this.id, this.endpoint, this.pc?.localDescription?.sdp ?? "", this.round));
  }

  private async takeDescription(sdp: string, round?: number): Promise<void> {
    if (this.caller) {
      if (this.pc?.signalingState !== "have-local-offer" || (round !== undefined && round !== this.round)) return;
      this.lastStep = this.lastStep.filter(({ type }) => type !== "sdp");
      await this.pc.setRemoteDescription({ type: "answer", sdp });
    } else if (sdp !== this.lastOffer) {
      if (this.lastOffer) await this.renewServers();
      this.lastOffer = sdp;
      this.round = round;
      this.lastStep = [];
      await this.pc?.setRemoteDescription({ type: "offer", sdp });
      await this.describe();
    } else if (this.connectedSinceStep || this.phase.value === "active") {
      this.repeatStep(); // the timer does not
    }
    for (const candidate of this.early.splice(0)) await this.takeCandidate(candidate);
  }

  private async takeCandidate(candidate: RTCIceCandidateInit): Promise<void> {
    // The call can do without a candidate that this browser cannot use.
    if (this.pc?.remoteDescription) await this.pc.addIceCandidate(candidate).catch(() => undefined);
    else if (this.early.length < MAX_EARLY_CANDIDATES) this.early.push(candidate);
  }

  private end(outcome: Outcome, tell?: EndReason): void {
    if (this.outcome) return;
    this.outcome = outcome;
    // A callee that is still opening its microphone must not end a call that another device takes.
    this.sentEnd = tell && { call: this.id, type: "end", endpoint: this.endpoint || undefined, reason: !this.caller && this.endpoint === "" ? "declined" : tell };
    if (this.sentEnd) this.line.send(this.peer, this.sentEnd);
    if (this.phase.value === "calling" && this.repeat !== undefined && outcome !== "declined") this.line.missed(this.peer, this.video);
    clearTimeout(this.deadline);
    clearInterval(this.repeat);
    this.release();
    this.phase.value = "ended";
  }

  private release(): void {
    this.pc?.close();
    for (const track of this.local.value?.getTracks() ?? []) track.stop();
  }
}

/** The calls of one tab: one at a time. */
export class Phone {
  /** The call in progress, or the last one until it is dismissed. */
  readonly call = signal<Call | undefined>(undefined);
  /** By id. Late rings must not start these again. One that never rang here has no value. */
  private readonly recent = new Map<string, Call | undefined>();

  constructor(private readonly line: Line) {}

  dial(user: string, video: boolean): void {
    if (this.current()) return;
    const call = new Call(this.line, user, video, this.line.newId());
    this.remember(call.id, call);
    call.dial();
    this.call.value = call;
  }

  receive(from: string, s: CallSignal): void {
    const call = this.current();
    if (call?.peer === from && call.id === s.call) return call.receive(s);
    const known = this.recent.get(s.call);
    // Rings that had only stopped arriving may go on after a reconnect.
    const interrupted = known?.peer === from && !known.caller && known.outcome === "unanswered";
    if (this.recent.has(s.call) && !interrupted) return known?.peer === from && known.id === s.call ? known.receive(s) : undefined;
    this.remember(s.call);
    if (s.type !== "ring") return; // the call is over, or another device has it
    if (!call) {
      const incoming = new Call(this.line, from, s.video, s.call);
      this.remember(s.call, incoming);
      incoming.receive(s);
      this.call.value = incoming;
    } else if (call.peer === from && call.phase.value === "calling") {
      call.crossedBy(s.call);
      this.remember(call.id, call);
    } else {
      this.line.send(from, { call: s.call, type: "end", reason: "busy" });
    }
  }

  private remember(id: string, call?: Call): void {
    const [oldest = ""] = this.recent.set(id, call).keys();
    if (this.recent.size > MAX_RECENT_CALLS) this.recent.delete(oldest);
  }

  private current(): Call | undefined {
    return this.call.value?.outcome ? undefined : this.call.value;
  }
}
