/** Names the fleet in the commands that an explanation suggests, which the core cannot do. */
import { withFleetOption } from '../../lib/suggestions.ts';
import type { ExplanationView } from '../../wire/views/explanation.ts';

export function explanationIn(fleet: string, view: ExplanationView): ExplanationView {
  const agents = view.agents.map((agent) => ({
    ...agent,
    obstacles: agent.obstacles.map((each) => ({ ...each, remedy: withFleetOption(each.remedy, fleet) })),
  }));
  // The text of a failed task quotes its error, which must stay as it is.
  return { ...view, agents, text: view.status === 'pending' ? withFleetOption(view.text, fleet) : view.text };
}
