import type { GroupName } from '@flotilla/base';

/**
 * A map keyed by group name that builds no string per lookup. It indexes by gid and then searches the
 * incarnations, of which there is usually one.
 */
export class GroupMap<T> {
  readonly #byGid = new Map<number, { readonly incarnation: number; readonly value: T }[]>();

  get(group: GroupName): T | undefined {
    const slots = this.#byGid.get(group.gid);
    if (slots === undefined) return undefined;
    for (const slot of slots) if (slot.incarnation === group.incarnation) return slot.value;
    return undefined;
  }

  /** Adds a group, which must not be present yet. */
  add(group: GroupName, value: T): void {
    const slots = this.#byGid.get(group.gid);
    const slot = { incarnation: group.incarnation, value };
    if (slots === undefined) this.#byGid.set(group.gid, [slot]);
    else slots.push(slot);
  }

  *values(): Generator<T> {
    for (const slots of this.#byGid.values()) for (const slot of slots) yield slot.value;
  }
}
