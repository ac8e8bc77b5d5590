/** What an operator can do about data that the value stream does not return, in the order of what it costs. */
import { commandText } from '../base/work-problems.ts';

/**
 * Only the stream's leader answers reads, so another replica is tried by making it the leader. A removed peer is replaced by one that
 * copies the leader's data, which is why the step-down must come first.
 */
export function damageRemedy(fleet: string, stream: string): string {
  return [
    "check nats-server's log, disk and limit of open files",
    `if the stream has replicas, let a healthy one lead with \`nats stream cluster step-down ${stream}\`, and once that helps, replace the damaged one with \`nats stream cluster peer-remove ${stream} SERVER\`, which needs a spare server`,
    'otherwise restore the stream from a backup',
    `as a last resort, see what ${commandText(fleet, 'accept-loss --dry-run')} would give up`,
  ].join('; ');
}

export function missingKeyRemedy(fleet: string, keyId: string): string {
  const lastResort = commandText(fleet, `accept-loss --lost-key ${keyId} --dry-run`);
  return `add that key to the encryptionKeys of the electable agents; if it is lost for good, see what ${lastResort} would give up`;
}
