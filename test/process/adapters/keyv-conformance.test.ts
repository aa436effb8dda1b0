// @module-tag release
import { KeyvFlotilla } from '@flotilla/client/keyv';
import * as vitest from 'vitest';
import { Keyv5, keyvIteratorTests, keyvTestSuite } from '../../../tools/keyv-suite/index.ts';
import { useClient } from './fixture.ts';

// The published suite is for Keyv 5. It reads an entry within its TTL of a second, so it runs among the timed tests.

const client = useClient();

const OTHER_NAMESPACES = "iterator() doesn't yield values from other namespaces";

/** That test gives one adapter to two instances, which is refused. `keyv.test.ts` has it with an adapter for each. */
const it = (title: string, run: vitest.TestFunction): void =>
  vitest.it(title, { fails: title === OTHER_NAMESPACES }, run);

keyvTestSuite(vitest, Keyv5, () => new KeyvFlotilla(client()));
keyvIteratorTests({ ...vitest, it: it as typeof vitest.it }, Keyv5, () => new KeyvFlotilla(client()));
