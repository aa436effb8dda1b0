import {
  appended,
  bytes16,
  bytes32,
  code,
  copied,
  extensibleMessage,
  f64,
  list,
  omittable,
  struct,
  text16,
  u8,
  u16,
  u32,
  u53,
  type ValueOf,
} from '../layout.ts';
import { limits } from '../limits.ts';
import { lineage } from './lineage.ts';

/** The first frames on every socket: `hello` from the dialler, then `welcome` or `refusal`. */

/** Distinguishes a lineage from other trailing bytes of a hello. */
const LINEAGE_TAG = 0x4c;
/** Distinguishes the capabilities from other trailing bytes of a hello or a welcome. */
const CAPABILITIES_TAG = 0x43;
const text = text16(1024);
const address = text16(limits.addressBytes);

export const Role = { peer: 1, client: 2 } as const;
export type Role = (typeof Role)[keyof typeof Role];

/** An address book entry. The higher version wins; a store increases its own at every start. */
const addressEntry = struct({ storeId: text, incarnation: text, address, version: u53 });
export type AddressEntry = ValueOf<typeof addressEntry>;

export const addressBook = list(addressEntry, limits.storesMax);
export const writeAddressBook = addressBook.write;
export const readAddressBook = addressBook.read;

/** The first frame of a socket. The version range comes first, because later protocols may extend what follows it. */
const hello = extensibleMessage(
  struct({
    role: code(Role, (role) => `unknown role ${role} in a hello`),
    protocolMin: u16,
    protocolMax: u16,
    formatMin: u8,
    formatMax: u8,
    /** Empty while the sender belongs to no cluster yet. */
    clusterId: text,
    /** Empty for clients. */
    storeId: text,
    incarnation: text,
    /**
     * Random per process; distinguishes copies of a data directory, which share an incarnation. 0 for clients.
     */
    run: u32,
    address,
    /** Lane number; 0 for clients. */
    lane: u8,
    /**
     * The intended recipient. Empty when dialling a seed and in a welcome. A client sets it to have its connection
     * relayed to that store.
     */
    meantFor: text,
    addressBook,
    /** Absent for clients, and for stores of releases that keep none. */
    lineage: omittable(appended(lineage, LINEAGE_TAG)),
    /** The bits of `ClientCapability`. Absent for stores, and for clients of 0.8.0. */
    capabilities: omittable(appended(u32, CAPABILITIES_TAG)),
  }),
);
export type Hello = ValueOf<typeof hello>;
export const writeHello = hello.write;
export const readHello = hello.decode;

/** The response to a client's hello. */
const clientWelcome = extensibleMessage(
  struct({
    protocol: u16,
    clusterId: text,
    storeId: text,
    /** Identity for exactly-once writes, issued by this store. */
    session: copied(bytes16(64)),
    /** The store's wall clock, ms. */
    wallMs: f64,
    /** Encoded cluster config, empty while the store knows none. */
    config: bytes32(limits.clientFrameBytes),
    /** The bits of `Capability`. */
    capabilities: omittable(appended(u32, CAPABILITIES_TAG)),
  }),
);
export type ClientWelcome = ValueOf<typeof clientWelcome>;
export const writeClientWelcome = clientWelcome.write;
export const readClientWelcome = clientWelcome.decode;

const refusal = extensibleMessage(
  struct({
    /** Stable code such as `wrong-cluster`. */
    code: text,
    /** Human-readable advice. Empty for unauthenticated connections. */
    message: text,
  }),
);
export type Refusal = ValueOf<typeof refusal>;
export const writeRefusal = refusal.write;
export const readRefusal = refusal.decode;
