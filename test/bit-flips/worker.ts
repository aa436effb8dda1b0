// Runs the trials of main.ts. It is a separate process because LMDB may crash on a corrupt page.
import { must } from '@flotilla/base';
import { type Flip, Specimen } from './specimen.ts';

const specimen = await Specimen.read(must(process.argv[2], 'a data directory'));
process.on('message', (flip: Flip) => {
  specimen.trial(flip).then(
    (outcome) => process.send?.({ outcome }),
    // A store does not catch errors of LMDB itself: it exits.
    (error: Error) =>
      process.send?.({
        outcome: error.message.startsWith('MDB_') ? 'crashed' : 'wrong',
        detail: error.stack,
      }),
  );
});
process.send?.({ outcome: 'ready' });
