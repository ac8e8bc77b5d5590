/** Reads what an instance of a machine, or a plain actor, has taken. */
import type { InstanceHistory } from '../../wire/messages/instance-history.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { readHistory } from '../requests/instances.ts';
import type { NamedHandle } from '../tasks/named.ts';
import type { FleetSession } from './session.ts';

export interface HistoryOptions {
  /** Lists only the entries that changed the state or the index. Those are kept longer. Default false. */
  readonly transitions?: boolean | undefined;
  /** Default `newest`. */
  readonly order?: 'oldest' | 'newest' | undefined;
  /** At most 500, and fewer if they are large. Default 100. */
  readonly limit?: number | undefined;
  /** `next` of the previous page, or the number of the entry after which to continue, as text. */
  readonly cursor?: string | undefined;
  /** Replaces data whose JSON text has more characters than this by null and a `preview`. Default: no limit. */
  readonly preview?: number | undefined;
}

export async function historyOf(
  { caller }: FleetSession,
  { type, name }: NamedHandle,
  options: HistoryOptions,
): Promise<InstanceHistory> {
  checkNames<HistoryOptions>(options, {
    transitions: true,
    order: true,
    limit: true,
    cursor: true,
    preview: true,
  });
  return await readHistory(caller, { ...options, type, name });
}
