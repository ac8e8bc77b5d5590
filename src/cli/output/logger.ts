/** Logs of the command's processes: readable lines on standard error, or pino's JSON lines with --json. */
import { timeOfDayText } from './time-of-day.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { loadPino } from '../../sdk/options/load-pino.ts';
import { logLevels } from '../config/keys.ts';
import { hasColors } from '../input/environment.ts';
import type { SharedOptions } from '../input/shared-options.ts';
import { colors, rendered, compose, type Paint, type Printable } from './styled.ts';

type LogOptions = Pick<SharedOptions, 'isJson' | 'logLevel'>;

/**
 * A logger that loads pino only for its first line: most commands write none. Agents and servers use `loggerOf`, because they must
 * be able to log when no further file can be opened.
 */
export function lazyLoggerOf(shared: LogOptions, id: string): Log {
  let logger: Log | undefined;
  const writerAt = (level: keyof Log): Log[keyof Log] => {
    if (logLevels.indexOf(level) < logLevels.indexOf(shared.logLevel)) return () => undefined;
    return (fields, message) => (logger ??= loggerOf(shared, id))[level](fields, message);
  };
  return {
    debug: writerAt('debug'),
    info: writerAt('info'),
    warn: writerAt('warn'),
    error: writerAt('error'),
  };
}

export function loggerOf(shared: LogOptions, id: string): Log {
  const pino = loadPino();
  const { isJson, logLevel } = shared;
  const describe = logLevel === 'debug' ? pino.stdSerializers.err : plainError;
  const options = { level: logLevel, base: { agent: id }, serializers: { err: describe } };
  const sink = pino.destination({ dest: 2, sync: true });
  if (isJson) return pino(options, sink);
  const write = (json: string): void => {
    sink.write(`${rendered(logText(JSON.parse(json) as LogRecord), hasColors(process.stderr))}\n`);
  };
  return pino(options, { write });
}

interface LogRecord {
  readonly level: number;
  readonly time: number;
  readonly agent?: string;
  readonly msg?: string;
  readonly err?: { readonly stack?: unknown } | null;
}

const paints: Readonly<Record<string, Paint>> = {
  info: colors.green,
  warn: colors.yellow,
  error: colors.red,
  fatal: colors.red,
};

/** `[12:00:00] WARN: agent_1: message {"field":1}`, followed by the indented stack of the error if it has one. */
export function logText({ level, time, agent = '', msg = '', ...fields }: LogRecord): Printable {
  const name = loadPino().levels.labels[level] ?? String(level);
  const label = (paints[name] ?? colors.dim)(name.toUpperCase());
  const stack = typeof fields.err?.stack === 'string' ? fields.err.stack.split('\n') : [];
  const shown = stack.length === 0 ? fields : { ...fields, err: { ...fields.err, stack: undefined } };
  const details = Object.keys(shown).length === 0 ? '' : colors.dim(` ${JSON.stringify(shown)}`);
  const clock = timeOfDayText(time);
  return [compose`[${clock}] ${label}: ${agent}: ${msg}${details}`, ...stack.map((line) => `    ${line}`)];
}

/** Serialises an error without its stack, which only --log-level debug shows. */
function plainError(error: unknown): unknown {
  if (!(error instanceof Error)) return error;
  return 'code' in error ? { code: error.code, message: error.message } : { message: error.message };
}
