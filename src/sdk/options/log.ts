/** The default logger: warnings and errors as JSON lines on standard error. */
import type { Log } from '../../runtime/messaging/log.ts';
import { loadPino } from './load-pino.ts';

export function defaultLog(id: string, level = 'warn'): Log {
  const pino = loadPino();
  return pino({ level, base: { agent: id } }, pino.destination({ dest: 2, sync: true }));
}
