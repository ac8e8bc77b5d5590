/** `migrate`. The client sets the pace: one batch at a time, and as much rest as work. */
import { isRecord } from '../../domain/base/fields.ts';
import { MIGRATION_BATCH_MAX } from '../../wire/messages/migration.ts';
import type { AnswerTo, RequestBody } from '../../wire/operations.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { flag } from '../options/option-values.ts';
import type { FleetSession } from './session.ts';
import { readSlowly } from './slow-reads.ts';

export interface MigrateOptions {
  /** Changes nothing, and returns the number of outdated tasks as `remaining`. Default false. */
  readonly dryRun?: boolean | undefined;
  /**
   * Called after each batch, and every second during a slow batch. In that case, `waitsFor` is the id of a task that the batch waits for.
   * Default none.
   */
  readonly onProgress?: ((progress: { count: number; total: number; waitsFor?: string }) => void) | undefined;
}

export interface MigrateResult {
  /** Number of tasks that were migrated. */
  readonly count: number;
  /** The tasks whose attempt has failed or diverged. The migration has stopped after their batch. */
  readonly failed: readonly string[];
  /** Number of open and failed tasks that are not up to date. */
  readonly remaining: number;
}

const FIRST_POLL_MS = 5;
const PAUSE_MS_MAX = 1_000;

export async function migrate(
  session: FleetSession,
  given: string | { readonly type: string },
  options: MigrateOptions,
): Promise<MigrateResult> {
  checkNames<MigrateOptions>(options, {
    dryRun: flag,
    onProgress: (value: unknown) => (typeof value === 'function' ? null : 'must be a function'),
  });
  const { clock } = session;
  const type = isRecord(given) ? given.type : given;
  const ask = (body: Partial<RequestBody<'migrate'>>): Promise<AnswerTo<'migrate'>> =>
    readSlowly(session, 'migrate', { ...body, type, migrate: true });
  const rest = (ms: number): Promise<void> =>
    session.wait(new Promise<void>((resolve) => void clock.setTimeout(resolve, Math.min(ms, PAUSE_MS_MAX))));
  const { outdated: total = 0 } = await ask({});
  if (options.dryRun === true || total === 0) return { count: 0, failed: [], remaining: total };
  const failed: string[] = [];
  let count = 0;
  let cursor: number | undefined = 0;
  // The first batches are small, so that a faulty `migrate` reaches few tasks.
  for (let limit = 1; cursor !== undefined && failed.length === 0;) {
    const startedAt = clock.now();
    const batch: AnswerTo<'migrate'> = await ask({ cursor, limit });
    for (let [open, ms] = [batch.woken, FIRST_POLL_MS]; open.length > 0; ms *= 2) {
      if (ms > PAUSE_MS_MAX) options.onProgress?.({ count, total, waitsFor: String(open[0]) });
      await rest(ms);
      const { woken, failed: more = [] } = await ask({ woken: open });
      failed.push(...more);
      count += open.length - woken.length - more.length;
      open = woken;
    }
    options.onProgress?.({ count, total });
    cursor = batch.next;
    limit = Math.min(4 * Math.max(1, count), MIGRATION_BATCH_MAX);
    if (cursor !== undefined) await rest(clock.now() - startedAt);
  }
  return { count, failed, remaining: (await ask({})).outdated ?? 0 };
}
