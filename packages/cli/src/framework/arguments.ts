import { formatChoices, GID_MAX, NODE_PREFIX, quote } from '@flotilla/base';
import { limits } from '@flotilla/wire';
import { CommandFailure } from './failure.ts';

/** Parsers for arguments that several commands share. */

export function gidOf(text: string, lowest = 1): number {
  const gid = Number(text);
  if (/^\d{1,10}$/.test(text) && gid >= lowest && gid <= GID_MAX) return gid;
  const why = text === '0' ? '0 is reserved for the controller group' : 'expected an integer in range';
  throw new CommandFailure(`${quote(text)} is not the id of a data group: ${why}. Use 1 to ${GID_MAX}.`);
}

export function numberOf(text: string, what: string): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(number)) return number;
  throw new CommandFailure(`${quote(text)} is not ${what}: use a whole number`);
}

/** `valueSize` as typed: `--value-size`. */
export function flagOf(name: string): string {
  return `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** Converts the value of a flag, or throws. Performs no I/O, because a test calls it for the commands in the manual. */
export type Parser<Value> = (text: string, flag: string) => Value;

export function oneOf<Name extends string>(names: readonly Name[]): Parser<Name> {
  return (text, flag) => {
    const name = names.find((each) => each === text);
    if (name !== undefined) return name;
    throw new CommandFailure(`${flag}: ${quote(text)} is unknown: use ${formatChoices(names)}`);
  };
}

export function integerIn(least: number, most: number): Parser<number> {
  return (text, flag) => integerOf(text, flag, least, most);
}

export function integerOf(text: string, flag: string, least: number, most: number): number {
  const number = Number(text);
  if (/^\d+$/.test(text) && number >= least && number <= most) return number;
  throw new CommandFailure(`${flag}: ${quote(text)} is not a whole number from ${least} to ${most}`);
}

export function storeIdOf(text: string, place: string): string {
  if (/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/.test(text)) return text;
  throw new CommandFailure(
    `${place}: ${quote(text)} is not a store id: use 1 to 64 of a-z A-Z 0-9 . _ - and separate ids with commas, like s1,s2,s3`,
  );
}

/** Accepts lists of store IDs and node names. A node whose name is not a valid store ID needs the prefix `node:`. */
export function storesOrNodesOf(lists: readonly string[], place: string): string[] {
  const names = lists.flatMap((list) => list.split(',')).map((name) => name.trim());
  return names.map((name) => (name.startsWith(NODE_PREFIX) ? name : storeIdOf(name, place)));
}

export function storeListOf(text: string, place: string): string[] {
  const ids = text.split(',').map((id) => storeIdOf(id.trim(), place));
  const twice = ids.find((id, at) => ids.indexOf(id) !== at);
  if (twice !== undefined)
    throw new CommandFailure(`${place} names ${twice} twice: each store holds one replica`);
  if (ids.length > limits.replicasPerGroup) {
    throw new CommandFailure(
      `too many replicas (${ids.length}): a group has 1 to ${limits.replicasPerGroup}`,
    );
  }
  return ids;
}

export function switchOf(text: string, place: string): boolean {
  if (text === 'on' || text === 'off') return text === 'on';
  throw new CommandFailure(`${place}: ${quote(text)} is neither on nor off`);
}

/** Parses either one group ID with `--stores`, or any number of `3=s1,s2,s3` and `3`, which names no stores. */
export function groupsOf(
  args: readonly string[],
  stores: string | undefined,
): Record<number, string[] | undefined> {
  const groups: Record<number, string[] | undefined> = {};
  for (const arg of args) {
    const at = arg.indexOf('=');
    const gid = gidOf(at === -1 ? arg : arg.slice(0, at));
    if (gid in groups) throw new CommandFailure(`group ${gid} is named twice`);
    if (at !== -1 && stores !== undefined) {
      throw new CommandFailure(`--stores and ${arg} are mutually exclusive: list a group's stores once`);
    }
    if (at !== -1) groups[gid] = storeListOf(arg.slice(at + 1), arg);
    else groups[gid] = stores === undefined ? undefined : storeListOf(stores, '--stores');
  }
  if (args.length > 1 && stores !== undefined) {
    throw new CommandFailure('--stores is for one group: write 3=s1,s2,s3 4=s4,s5,s6 for several');
  }
  return groups;
}

/** Parses `17` (all active moves of config 17) or `17/4` (its move of shard 4). */
export function moveOf(text: string): number | { readonly moveId: number; readonly shard: number } {
  const match = /^(\d{1,15})(?:\/(\d{1,4}))?$/.exec(text);
  if (match === null) {
    throw new CommandFailure(
      `${quote(text)} is not a move: use 17 for all moves of config 17, or 17/4 for its move of shard 4; see flotilla moves`,
    );
  }
  const moveId = Number(match[1]);
  return match[2] === undefined ? moveId : { moveId, shard: Number(match[2]) };
}

/** Accepts any positive whole number, for a setting whose range the cluster checks. */
export function positive(parse: (text: string) => number, example: string): Parser<number> {
  return (text, flag) => {
    try {
      const value = parse(text);
      if (Number.isSafeInteger(value) && value > 0) return value;
    } catch {}
    throw new CommandFailure(`${flag}: ${quote(text)} is not valid: use a positive value, like ${example}`);
  };
}
