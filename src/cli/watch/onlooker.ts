/** A local read replica for `conclave watch`, which also tracks heartbeats and election candidates. */
import { effectiveSettings } from '../../compat/settings.ts';
import { openNatsPorts } from '../../nats/ports.ts';
import { realRandom } from '../../nats/random.ts';
import { ElectionWatch } from '../../runtime/reads/election-watch.ts';
import { ReadReplica } from '../../runtime/reads/read-replica.ts';
import { addressOf } from '../../sdk/connect.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import type { SharedOptions } from '../input/shared-options.ts';

export interface Onlooker {
  readonly readReplica: ReadReplica;
  close(): Promise<void>;
}

/** Throws `NO_NATS` and `FORBIDDEN`. */
export async function lookOn(shared: SharedOptions): Promise<Onlooker> {
  const options = await connectOptionsOf(shared, 'watch');
  const { log } = options;
  const address = addressOf(options, { role: 'watch', id: realRandom.id(), log });
  const ports = await openNatsPorts({ ...address, mayCreate: false });
  const subjects = subjectsOf(shared.fleet);
  const readReplica = new ReadReplica({
    ...ports,
    subjects,
    settings: effectiveSettings(shared.settings),
    log,
  });
  const elections = new ElectionWatch({
    ...ports,
    subjects,
    rejections: readReplica.rejections,
    term: () => readReplica.state.term,
    onNews: (news) => {
      readReplica.hearElection(news);
    },
  });
  readReplica.start();
  return {
    readReplica,
    async close() {
      elections.close();
      readReplica.close();
      await ports.close();
    },
  };
}
