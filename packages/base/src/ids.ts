import { UsageError } from './errors.ts';
import { quote } from './quote.ts';

/** Permanent name of a store: 1 to 64 characters `a-z A-Z 0-9 . _ -`, first one alphanumeric. */
export type StoreId = string;

/** Permanently identifies a group: a gid may be reused, but the pair is unique. */
export interface GroupName {
  readonly gid: number;
  /** Number of the config that created the group; 0 for the controller group. */
  readonly incarnation: number;
}

export const CONTROLLER_GID = 0;
export const GID_MAX = 0xffff_fffe;

/** The ID of a cluster of the Raft library begins with this. That of a cluster of stores never does. */
export const LIBRARY_CLUSTER_PREFIX = 'library-';

export function groupNameText(group: GroupName): string {
  return `${group.gid}.${group.incarnation}`;
}

export function sameGroup(left: GroupName, right: GroupName): boolean {
  return left.gid === right.gid && left.incarnation === right.incarnation;
}

export function isStoreId(text: string): boolean {
  if (text.length < 1 || text.length > 64) return false;
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    const isDigit = code >= 48 && code <= 57;
    const isLetter = (code >= 65 && code <= 90) || (code >= 97 && code <= 122);
    const isSign = code === 45 || code === 46 || code === 95;
    if (!(isDigit || isLetter || (isSign && at > 0))) return false;
  }
  return true;
}

/** Parses a store ID. Throws a {@link UsageError} that describes the valid format. */
export function parseStoreId(text: string): StoreId {
  if (isStoreId(text)) return text;
  throw new UsageError(
    `${quote(text)} is not a store id: use 1 to 64 of the characters a-z A-Z 0-9 . _ - and begin with a letter or digit`,
    { text },
  );
}
