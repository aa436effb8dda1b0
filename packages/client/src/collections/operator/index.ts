/** What the command line needs of collections. */

export { mayRound } from '../../json/numbers.ts';
export { keyFields, recordKey } from '../address.ts';
export { Collection } from '../collection.ts';
export { checkSameIndex, type Model } from '../model.ts';
export { Work } from '../work.ts';
export { type Addition, addRecords, checkIndexable, type NewRecord, newRecord } from './add-records.ts';
export { dropCollection } from './drop.ts';
export { PartitionCopy, type PartitionState } from './partition-copy.ts';
export { catalogsIn, declaredModel, storedModel } from './stored-model.ts';
export { inspectCollection } from './verify.ts';
