// Former names, kept for compatibility.

export {
  /** @deprecated Use `formatOperation`. */
  formatOperation as operationWords,
} from './checkers/history.ts';

export {
  /** @deprecated Use `FinalChecks`. */
  FinalChecks as Finale,
} from './final-checks.ts';
