import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';

/**
 * Emulates cluster DNS for local pods and clients. This module is preloaded and reads the current records
 * from a file on each lookup. Manifests can therefore keep their host names, and a restarted pod gets a new
 * address, as in Kubernetes.
 */

/** Addresses by name. */
export type Names = Readonly<Record<string, readonly string[]>>;

/** Environment variable that holds the path of the records file. */
export const NAMES_VARIABLE = 'POD_NAMES';

type LookupCallback = (error: Error | null, address?: unknown, family?: number) => void;

/** Patches `dns.lookup` to resolve the names in the file. No query leaves the machine. */
export function resolveFrom(file: string): void {
  const lookup = dns.lookup as (host: string, options: object, callback: LookupCallback) => void;
  const lookupInFile = (
    host: string,
    options: { readonly all?: boolean },
    callback: LookupCallback,
  ): void => {
    if (isIP(host) !== 0) {
      lookup(host, options, callback);
      return;
    }
    const addresses = (JSON.parse(readFileSync(file, 'utf8')) as Names)[host] ?? [];
    // Pick a random backend, as a service does.
    const address = addresses[Math.floor(Math.random() * addresses.length)];
    const error = Object.assign(new Error(`no pod is named ${host}`), { code: 'ENOTFOUND' });
    setImmediate(() => {
      if (address === undefined) callback(error);
      else if (options.all === true) callback(null, [{ address, family: 4 }]);
      else callback(null, address, 4);
    });
  };
  Object.assign(dns, { lookup: lookupInFile });
}

const file = process.env[NAMES_VARIABLE];
if (file !== undefined) resolveFrom(file);
