import pino from 'pino';

/** The built package loads pino only at the first call: see `infra/lazy-modules.ts`. */
export function loadPino(): typeof pino {
  return pino;
}
