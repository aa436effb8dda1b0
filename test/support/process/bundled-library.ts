// Loaded into an application with `--import`. It resolves `flotilla/raft` to the path in this module's query.
import { registerHooks } from 'node:module';

const library = decodeURIComponent(new URL(import.meta.url).search.slice(1));

registerHooks({
  resolve: (specifier, context, next) => next(specifier === 'flotilla/raft' ? library : specifier, context),
});
