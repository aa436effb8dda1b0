// @module-tag release
import { KeyvFlotilla } from '@flotilla/client/keyv';
import * as vitest from 'vitest';
import { Keyv5, keyvIteratorTests, keyvTestSuite } from '../../../tools/keyv-suite/index.ts';
import { useClient } from './fixture.ts';

// The published suite is for Keyv 5. It reads an entry within its TTL of a second, so it runs among the timed tests.

const client = useClient();

for (const suite of [keyvTestSuite, keyvIteratorTests])
  suite(vitest, Keyv5, () => new KeyvFlotilla(client()));
