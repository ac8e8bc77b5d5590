/** `conclave send-many`: one message to each task that matches a filter. It is counted first, and needs confirmation. */
import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { invalidField } from '../../domain/base/errors.ts';
import { picked } from '../../domain/base/field-tables.ts';
import { given } from '../../domain/base/fields.ts';
import { taskStatuses } from '../../domain/base/statuses.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { taskFilterNames } from '../../domain/tasks/filters.ts';
import type { CountFilter, SendManyResult } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { withFleet } from '../fleet-connection.ts';
import { jsonOption, type JsonOption } from '../input/json-input.ts';
import { withTaskFilters } from '../input/task-filter-options.ts';
import { integer, oneOf, text } from '../input/values.ts';
import { printWarnings, remark } from '../output/terminal.ts';
import { isConfirmed } from './change-tasks.ts';

interface Options extends CountFilter {
  readonly message: JsonOption;
  readonly key?: string;
  readonly limit?: number;
  readonly dryRun?: true;
  readonly skipUnindexed?: true;
  readonly yes?: true;
}

const filters = taskFilterNames.filter((name) => name !== 'search' && name !== 'error');
const reasons = { failed: 'failed', mailboxFull: 'with a full mailbox' };

export function addSendMany(program: Command): void {
  withTaskFilters(program.command('send-many'), filters)
    .description('send one message to each task of a type that matches a filter')
    .option('--status <status>', 'tasks with this status', oneOf('status', taskStatuses))
    .requiredOption('--message <json>', 'JSON, @file, or - for standard input', jsonOption('message'))
    .option(
      '--key <key>',
      'idempotency key: for three days, a repeat resumes the same operation',
      text('key', { min: 1, max: NAME_LENGTH_MAX }),
    )
    .option(
      '--limit <n>',
      'at most this many tasks, over all repeats with the key',
      integer('limit', { min: 1 }),
    )
    .option('--dry-run', 'only count the matching tasks')
    .option(
      '--skip-unindexed',
      'with --where: skip open tasks whose index is missing or outdated, instead of refusing',
    )
    .option('--yes', 'do not ask for confirmation')
    .action(sendMany);
}

async function sendMany(options: Options, command: Command): Promise<void> {
  const { message, key, limit, dryRun, skipUnindexed, yes } = options;
  const filter = given(picked(options, [...filters, 'status']));
  if (filter.type === undefined) throw invalidField('type', 'is required');
  const idempotencyKey = key ?? randomUUID();
  await withFleet(command, async ({ fleet, print, shared, warnOfUnknown }) => {
    const send = (isDry: boolean): Promise<SendManyResult> =>
      fleet.sendMany(filter, message.value, { idempotencyKey, limit, skipUnindexed, dryRun: isDry });
    const found = await send(true);
    const { count, unindexed = 0 } = found;
    if (count === 0) await warnOfUnknown(filter);
    if (unindexed > 0)
      printWarnings(shared.isJson, [
        `--where cannot judge ${counted(unindexed, 'task')} without a current index`,
      ]);
    if (dryRun === true) {
      print(found, () => `${counted(count, 'task')} would be sent the message`);
      return;
    }
    if (count > 0 && yes !== true && !(await isConfirmed(`${counted(count, 'task')}: send the message?`))) {
      remark('nothing was sent');
      return;
    }
    if (count > 0 && key === undefined && !shared.isJson)
      remark(`if this is interrupted, continue it with --key ${idempotencyKey}`);
    const done = await send(false);
    const unreached = done.unreached.map(
      (each) =>
        `; not reached: ${counted(each.count, 'task')} ${reasons[each.reason]}, such as ${each.example}`,
    );
    print(
      { ...done, key: idempotencyKey },
      () => `the message is stored for ${counted(done.count, 'task')}${unreached.join('')}`,
    );
  });
}
