/** The getting-started page for an empty fleet: three commands, and where to see their effects. */
import { Command } from '../../parts/command.tsx';
import { Icon } from '../../parts/icon.tsx';

const steps = [
  {
    title: 'Start an agent. The first one becomes the leader.',
    line: `conclave agent --id scanner_1 --run 'scan=./scan.sh'`,
    then: 'Waiting for the first agent',
  },
  {
    title: 'Submit a task.',
    line: 'conclave submit scan --target 192.168.1.100 --wait',
    then: 'The task appears under Tasks, and its type on this page.',
  },
  {
    title: 'Start a vote.',
    line: `conclave propose policy_change --data '{"threshold":0.95}' --wait`,
    then: 'The vote appears under Fleet, Votes.',
  },
] as const;

export function Fresh({ name }: { readonly name: string }) {
  return (
    <div class="fresh">
      <h1>No agents yet</h1>
      <p class="dim">No agent has joined the fleet {name}. Get started with three commands.</p>
      <ol class="begin">
        {steps.map(({ title, line, then }, index) => (
          <li key={title} class={index === 0 ? 'on' : undefined}>
            <span class="no">{index + 1}</span>
            <div>
              <h2>{title}</h2>
              <Command line={line} />
              <p>
                {index === 0 && <Icon of="none" />} {then}
              </p>
            </div>
          </li>
        ))}
      </ol>
    </div>
  );
}
