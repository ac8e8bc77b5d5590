/**
 * Returns a function that fetches a token from a route under `app/tokens`. A route keeps its address across deployments, unlike a
 * server action, so a page that stays open can still renew its token.
 */
export function tokenFor(path: string): () => Promise<string> {
  return async () => {
    const response = await fetch(`/tokens/${path}`, { method: 'POST', redirect: 'error' });
    if (!response.ok) throw new Error(`The shop answered with status ${response.status}.`);
    return response.text();
  };
}
