import type { ControlValue } from '@flotilla/ports';
import type { ControllerView, Decision } from './decision.ts';

/**
 * Everything that the controller knows about one kind of command. It is defined beside the command's decision.
 *
 * Every replica must reach the same result from an entry, whatever its version. What `read` accepts in a released
 * format therefore never changes. Neither do the fields that it returns nor their order, because the stored
 * fingerprint of a request is a hash of the command's JSON.
 */
export interface CommandSpec<C extends { readonly kind: string }> {
  /** The first format that has the command; 1 if absent. In an entry of an older format the kind is unknown. */
  readonly since?: number;
  /** The format that this command's fields need, if it is newer than `since`. */
  entryFormat?(command: C): number | undefined;
  /** Decodes the fields of an entry of this format. Throws `DecodeError` with the path of an invalid field. */
  read(from: { readonly [name: string]: ControlValue }, format: number): Omit<C, 'kind'>;
  /** Encodes the fields that are not sent as they are. */
  write?(command: C): { readonly [name: string]: ControlValue };
  /** Checks the preconditions and computes the change. It reads only its arguments. */
  decide(view: ControllerView, command: C): Decision;
}

export type CommandSpecs<C extends { readonly kind: string }> = {
  readonly [K in C['kind']]: CommandSpec<C & { readonly kind: K }>;
};
