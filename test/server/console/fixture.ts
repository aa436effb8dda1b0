import { hexDecode, must, Prng, utf8Decode, Xxh64 } from '@flotilla/base';
import { ANONYMOUS, type Credential, type Socket } from '@flotilla/ports';
import { PlainControlCodec } from '@flotilla/transport';
import type { ClusterView } from '@flotilla/wire';
import { ConsoleFeed } from '../../../packages/server/src/console/feed.ts';
import { KeyBrowser } from '../../../packages/server/src/console/key-browser.ts';
import { membershipChanges } from '../../../packages/server/src/console/membership-changes.ts';
import { queueTable } from '../../../packages/server/src/console/queue-table.ts';
import type { ClusterFixture } from '../../support/store/cluster.ts';

/** What store s1 serves to a console, on virtual time. */
export class ConsoleFixture {
  readonly cluster: ClusterFixture;
  readonly views: ClusterView[] = [];
  credential: Credential = ANONYMOUS;
  readonly #browser: KeyBrowser;

  constructor(cluster: ClusterFixture) {
    this.cluster = cluster;
    const { node } = cluster.store('s1');
    const time = { clock: cluster.time, timers: cluster.time };
    const ports = { ...time, hasher: new Xxh64(), random: new Prng(1), coldCodec: new PlainControlCodec() };
    this.#browser = new KeyBrowser(node, 's1:7400', ports);
    const feed = new ConsoleFeed({
      ...time,
      storeId: 's1',
      overview: (done) => node.overview(done),
      changes: () => membershipChanges(node.config),
      configs: (from, done) => node.history(from, done),
      traffic: (done) => node.traffic(done),
      electionsSince: () => [],
    });
    const send = (bytes: Uint8Array): void => void this.views.push(JSON.parse(utf8Decode(bytes)));
    feed.accept({ bufferedBytes: 0, send } as Socket, () => true)?.onOpen();
  }

  nextView(): ClusterView {
    const { length } = this.views;
    this.cluster.until(() => this.views.length > length);
    return must(this.views.at(-1), 'a view');
  }

  /** Answers a request for `/client/ROUTE`. */
  async request(route: string, query = ''): Promise<unknown> {
    const caller = { credential: this.credential, remoteAddress: 'browser:1' };
    const parameters = new Map([...new URLSearchParams(query)].map(([name, hex]) => [name, hexDecode(hex)]));
    if (route === 'prefixes') return this.#browser.prefixes(caller);
    if (route === 'queues') {
      const { node } = this.cluster.store('s1');
      let table: unknown;
      node.queues(node.accessOf(caller), (list) => {
        table = queueTable(list);
      });
      this.cluster.until(() => table !== undefined);
      return table;
    }
    const response =
      route === 'tags' || route === 'sizes' || route === 'disk'
        ? this.#browser.usage(caller, route, parameters as Map<string, Uint8Array>)
        : route === 'keys'
          ? this.#browser.page(caller, Object.fromEntries(parameters))
          : this.#browser.record(caller, parameters.get('key'));
    await this.cluster.drive(async () => void (await response));
    return response;
  }
}
