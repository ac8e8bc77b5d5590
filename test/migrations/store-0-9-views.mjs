/** Reads what `expected.json` in the store of 0.9.0 has under `shown`. */

export const by = (key, list) => Object.fromEntries(list.map((each) => [each[key], each]));

async function taskShownBy(fleet, id) {
  const { saved, messages } = await fleet.workflow(id);
  const ended = (wanted) => saved.filter(({ kind, endedAt }) => kind === wanted && endedAt !== undefined);
  return {
    ...(await fleet.task(id)),
    steps: by('name', ended('step')),
    failures: by('step', ended('failure')),
    messages: by('number', messages),
    reminders: by('name', (await fleet.reminders(id)).first),
  };
}

/** The result has more fields than the record, which leaves out what changes with time. */
export async function shownBy(fleet, { tasks, proposals }) {
  const read = async (records, view) => by('id', await Promise.all(Object.keys(records).map(view)));
  const { sources, pauses } = await fleet.status();
  const shown = {
    tasks: await read(tasks, (id) => taskShownBy(fleet, id)),
    proposals: await read(proposals, (id) => fleet.proposal(id)),
    limits: by('name', await fleet.limits()),
    schedules: by('name', await fleet.schedules()),
    sources: by('name', sources),
    pauses: by('name', pauses),
  };
  return JSON.parse(JSON.stringify(shown));
}
