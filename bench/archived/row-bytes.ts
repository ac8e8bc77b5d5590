/** The bytes that a run or a key takes in the archive. Memory is small here, so that a few thousand fill whole blocks. */
import type { Fleet } from 'conclave';
import { randomUUID } from 'node:crypto';
import { account, inLanes, keyedTask, largeOrderOf, orderOf, runTasks } from './orders.ts';
import { figure, report, scaled, untilIdle, withSite, type Site } from './site.ts';

interface Kind {
  readonly run: (fleet: Fleet) => Promise<void>;
  /** How many of them the archive has. */
  readonly archived: (site: Site) => Promise<number>;
}

const COUNT = Math.max(2_000, scaled(40_000));
const ACCOUNTS = 200;
const settings = {
  tasksMax: Math.min(COUNT, 6_000),
  endedTasksMax: 500,
  endedRunsMax: 10 * COUNT,
  requestKeysMax: 2_048,
};

async function archivedKeys({ fleet }: Site): Promise<number> {
  return (await fleet.status()).archive?.keys ?? 0;
}

const kinds: Readonly<Record<string, Kind>> = {
  'a five-step run with 110 bytes': {
    run: (fleet) => runTasks(fleet, COUNT, orderOf),
    archived: (site) => site.archivedRuns(),
  },
  'a five-step run with 2 KB, output and two child workflows, together': {
    run: (fleet) => runTasks(fleet, COUNT / 2, largeOrderOf),
    archived: async ({ fleet }) => COUNT / 2 - ((await fleet.tasks({ limit: 1 })).byType['large-order'] ?? 0),
  },
  'the key of a submit': { run: (fleet) => runTasks(fleet, COUNT, keyedTask), archived: archivedKeys },
  'the key of a call, with its answer': {
    run: (fleet) =>
      inLanes(COUNT, ACCOUNTS, (number) =>
        fleet
          .actor(account, `account-${number % ACCOUNTS}`)
          .call('pay', undefined, { idempotencyKey: randomUUID() }),
      ),
    archived: archivedKeys,
  },
};

export async function measureBytes(): Promise<void> {
  for (const [name, { run, archived }] of Object.entries(kinds))
    await withSite(async (site) => {
      const leader = await site.start(settings);
      await run(site.fleet);
      await untilIdle(leader);
      const count = await archived(site);
      report(
        `bytes of ${name}`,
        `${figure((await site.archiveBytes()) / count)}, the mean of ${figure(count)}`,
      );
    });
}
