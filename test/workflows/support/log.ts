/** All of a task's output as one text, once the task has ended. */
export async function logOf(task) {
  let log = '';
  for await (const piece of task.output()) log += JSON.stringify(piece);
  return log;
}
