/** A local read replica for `conclave watch`, which also tracks heartbeats and election candidates. */
import { ElectionWatch, type ReadReplica } from '../../runtime/reads/index.ts';
import { openObserver } from '../../sdk/client.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import type { SharedOptions } from '../input/shared-options.ts';

export interface FleetWatcher {
  readonly readReplica: ReadReplica;
  close(): Promise<void>;
}

/** Throws `NO_NATS` and `FORBIDDEN`. */
export async function lookOn(shared: SharedOptions): Promise<FleetWatcher> {
  const observer = await openObserver(await connectOptionsOf(shared, 'watch'), 'watch');
  const { ports, subjects, readReplica } = observer;
  const elections = new ElectionWatch({
    ...ports,
    subjects,
    rejections: readReplica.rejections,
    term: () => readReplica.state.term,
    onNews: (news) => readReplica.recordElectionNews(news),
  });
  readReplica.start();
  return {
    readReplica,
    async close() {
      elections.close();
      await observer.close();
    },
  };
}
