import { limits } from '@flotilla/wire';
import { extensibleMessage, list, struct, text32, u8, u32, u53, type ValueOf } from '@flotilla/wire/layout';

/** What one store reports about its formats. */
export const formatReport = extensibleMessage(
  struct({
    incarnation: text32(64),
    formatMax: u8,
    storageFormat: u8,
    /** The applied format of each of its data replicas. */
    groups: list(struct({ gid: u32, incarnation: u53, format: u8 }), limits.groupsMax),
  }),
);
export type FormatReport = ValueOf<typeof formatReport>;
