import type { ClusterConfig, StoreInfo } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import type { InternalCommand } from '../admin/changes.ts';
import { Registrar } from './registrar.ts';

const self: StoreInfo = { storeId: 's1', incarnation: 'i', address: 'h:1', addressVersion: 7, zone: 'z' };

/** How often a store registers while the config knows it as `known`. */
function registrations(known: Partial<StoreInfo> | undefined): number {
  const commands: InternalCommand[] = [];
  const stores = known === undefined ? [] : [{ ...self, addressVersion: 3, ...known }];
  const registrar = new Registrar({
    format: { stored: 1 },
    self,
    config: () => ({ stores }) as unknown as ClusterConfig,
    now: () => 0,
    onFatal: (reason) => expect.unreachable(reason),
    command: (command) => commands.push(command),
  });
  registrar.tick();
  return commands.length;
}

describe('a store', () => {
  test('registers when the config lacks it or has another incarnation', () => {
    expect(registrations(undefined)).toBe(1);
    expect(registrations({ incarnation: 'other' })).toBe(1);
  });

  test('registers when its address or zone has changed', () => {
    expect(registrations({ address: 'h:2' })).toBe(1);
    expect(registrations({ zone: 'y' })).toBe(1);
  });

  test('does not register after a restart at the same address', () => {
    expect(registrations({})).toBe(0);
  });

  test('does not register over a newer record', () => {
    expect(registrations({ address: 'h:2', addressVersion: 8 })).toBe(0);
  });
});
