/** In 0.1.0, one options object could serve every function that connects to a fleet: each ignored the names of the others. */
import { isRecord } from '../domain/base/fields.ts';
import { warnOnce, type WarningLog } from './deprecation.ts';

/** A program without types may mean these for the connection (`host`, `port`, `tokens`), so ignoring them is logged. */
const otherNames = [
  // startHttpServer
  'port',
  'host',
  'tokens',
  'origins',
  'publicUrl',
  'requestsPerSecond',
  // verifyLedger and replayLedger
  'at',
  'untilMs',
  'onEntry',
  'onProgress',
];

type Names = Readonly<Record<string, unknown>>;

/** The options without those that only another function knows. `clientNames`: those of `joinFleet` and `connectFleet`. */
export function ownOptions(options: unknown, own: Names, clientNames: Names): unknown {
  if (!isRecord(options)) return options;
  const isForeign = (name: string): boolean =>
    !Object.hasOwn(own, name) && (Object.hasOwn(clientNames, name) || otherNames.includes(name));
  return Object.fromEntries(Object.entries(options).filter(([name]) => !isForeign(name)));
}

export function warnOfForeignOptions(log: WarningLog, options: object, own: Names): void {
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || Object.hasOwn(own, name) || !otherNames.includes(name)) continue;
    warnOnce(log, `options.${name}`, `the option ${name} belongs to another function and is ignored here`);
  }
}
