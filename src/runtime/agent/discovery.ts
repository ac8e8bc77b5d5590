/**
 * Makes an agent visible to `nats micro`. Each agent is an instance of the service `conclave-agent-<fleet>`, whose endpoint
 * replies with the latest heartbeat. Its statistics also count the attempts of each type. This is for operators only; the fleet works without it.
 */
import type { Subscription } from '../../ports.ts';
import { contentTypes } from '../../wire/encoding/codec.ts';
import { openMicroService } from '../messaging/micro-service.ts';
import { mayAnswer } from '../messaging/respond.ts';
import type { WorkOptions } from './assigned-work.ts';
import type { Standing } from './membership/heartbeat.ts';
import type { Worker } from './worker.ts';
import type { AgentDependencies } from '../messaging/dependencies.ts';

export interface DiscoveryOptions extends AgentDependencies, Pick<WorkOptions, 'standing' | 'counts'> {
  /** Package version. */
  readonly version: string;
  readonly isElectable: boolean;
  readonly term: () => number;
  /** `lastHeartbeat` holds the latest heartbeat as it was sent. */
  readonly worker: Pick<Worker, 'attempts' | 'lastHeartbeat'>;
}

/** Version of the agent protocol. */
const PROTOCOL = '1';
const json = { 'Content-Type': contentTypes.json };

export function openDiscovery(options: DiscoveryOptions): Subscription {
  const { subjects, rejections, id, incarnation, version, standing, term, worker, counts } = options;
  const { fleet } = subjects;
  return openMicroService(options, {
    name: subjects.services.agents,
    sharesSubscription: options.isElectable,
    id,
    version,
    description: `${id} is an agent of fleet ${fleet}`,
    metadata: { fleet, agent: id, incarnation, language: 'javascript', protocol: PROTOCOL },
    endpoints: [
      {
        name: 'status',
        subject: subjects.status(id),
        handle: (message) => {
          if (mayAnswer(message, null, options)) message.respond(worker.lastHeartbeat, json);
        },
      },
    ],
    work: { subject: subjects.inbox(id), counts: counts.byType },
    figures: () => ({
      role: roleOf(standing()),
      term: term(),
      running: worker.attempts.count,
      ...counts.ended,
      refused: rejections.total,
    }),
  });
}

function roleOf({ isLeading, isStandby }: Standing): string {
  if (isLeading) return 'leader';
  return isStandby ? 'standby' : 'worker';
}
