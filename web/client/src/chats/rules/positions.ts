// A position sorts a chat as text. It is the server's clock, 12 digits that break a tie, and the sender.
import { isGroup } from "../../ids.js";
import type { Message as Accepted, Outgoing } from "../../types.js";
import type { Message } from "./rows.js";

/** These sort before and after every clock and message. Only the rows of early deletions follow `chatEnd`. */
export const chatStart = "";
export const chatEnd = "~";
/** This sorts after every clock, and before all that waits. */
export const waitingStart = "w";

const hex = (value: number | bigint, digits: number) => value.toString(16).padStart(digits, "0");

/** The 12 digits hold one bit and the low bits of the order, which a restore can raise beyond them. */
export function positionAt(clock: string, order: number, from: string, sortsSecond = false): string {
  return clock + hex((sortsSecond ? 2 ** 47 : 0) + (order % 2 ** 47), 12) + from;
}

/** Each direction of a direct chat has its own orders, so there the user id decides before the order does. */
export function positionOf({ conversation, clock, order, from }: Accepted, me: string): string {
  const recipient = from.user === me ? conversation : me;
  const sortsSecond = !isGroup(conversation) && order > 0 && from.user > recipient;
  return positionAt(clock, order, from.user, sortsSecond);
}

/** The position of what the server has not stamped. It sorts as the server's clock at that time would. */
export function localPosition(time: number): string {
  return `${hex(Math.floor(time), 12)}ffff`;
}

/** A message or a change sorts after all clocks until the server has it. */
export function waitingPosition({ id, queuedAt }: Outgoing): string {
  return waitingStart + localPosition(queuedAt) + id;
}

export function byPosition(a: Pick<Message, "position">, b: Pick<Message, "position">): number {
  return a.position < b.position ? -1 : 1;
}

export const clockOf = (position: string): string => position.slice(0, 16);
/** Reports whether the server has assigned an `order` to the message at this position. */
export const hasOrder = (position: string): boolean => /[^0]/.test(position.slice(16, 28));
export const senderOf = (position: string): string => position.slice(28);
export const timeOf = (clock: string): number => parseInt(clock.slice(0, 12), 16);

export function shiftClock(clock: string, steps: number): string {
  return hex(BigInt(`0x${clock}`) + BigInt(steps), 16);
}
