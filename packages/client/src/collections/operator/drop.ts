import { deleteRange } from '../../calls/delete-range.ts';
import { deleteMany } from '../../calls/many-keys.ts';
import { CATALOGS } from '../layout.ts';
import type { Model } from '../model.ts';
import { visitPartitions } from '../partitions.ts';
import type { Work } from '../work.ts';

/** Deletes all partitions, and then the catalog. */
export async function dropCollection(model: Model, work: Work): Promise<void> {
  const { scope, name } = model;
  await visitPartitions(model, work.options, async ({ prefix }) => {
    if ((await deleteRange(scope, { prefix, ...work.options })) > 0) work.add(1, 0);
  });
  await deleteMany(scope, [CATALOGS + name], work.options);
}
