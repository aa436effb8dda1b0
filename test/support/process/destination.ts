import { must } from '@flotilla/base';
import type { Db } from '@flotilla/client';
import type { ObjectPage, ObjectResult, ObjectStore } from '@flotilla/ports';
import { objectPrefix } from '@flotilla/wire';
import { ObjectStores } from '../../../packages/server/src/objects/object-stores.ts';

interface StoredObject {
  readonly name: string;
  readonly bytes: number;
}

function request<T>(send: (done: (result: ObjectResult<T>) => void) => void): Promise<T> {
  return new Promise((resolve, reject) =>
    send((result) => (result.ok ? resolve(result.value) : reject(new Error(result.message)))),
  );
}

/** Direct access to a cluster's cold values, with the client that the stores use. It reads this process's environment. */
export class Destination {
  readonly #store: ObjectStore;
  readonly #prefix: string;

  private constructor(store: ObjectStore, prefix: string) {
    this.#store = store;
    this.#prefix = prefix;
  }

  static async of(db: Db): Promise<Destination> {
    const tiering = must((await db.admin.config()).extensions?.tiering, 'the tiering config');
    return new Destination(new ObjectStores().open(tiering.destination), objectPrefix(tiering));
  }

  async objects(): Promise<StoredObject[]> {
    const objects: StoredObject[] = [];
    let token: string | undefined;
    for (let more = true; more;) {
      const after = objects.at(-1)?.name ?? '';
      const page = await request<ObjectPage>((done) => this.#store.list(this.#prefix, after, done, token));
      objects.push(...page.objects);
      ({ more, token } = page);
    }
    return objects;
  }

  async bytes(): Promise<number> {
    return (await this.objects()).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  read(name: string, offset: number, length: number): Promise<Uint8Array> {
    return request((done) => this.#store.read(name, offset, length, done));
  }
}
