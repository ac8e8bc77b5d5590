/** An OpenID Connect provider on loopback, with as much as oauth2-proxy needs. Its page has a link for each person, and no password. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { onTestFinished } from 'vitest';

/** `groupsOf` has the groups of each mail address. Returns the issuer's URL, which serves until the test ends. */
export async function startProvider(groupsOf) {
  const { publicKey, privateKey } = await generateKeyPair('RS256');
  const routes = {
    '/.well-known/openid-configuration': () => ({
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      jwks_uri: `${issuer}/keys`,
      id_token_signing_alg_values_supported: ['RS256'],
    }),
    '/keys': async () => ({ keys: [await exportJWK(publicKey)] }),
    '/authorize': (query) =>
      Object.keys(groupsOf)
        .map(
          (code) =>
            `<p><a href="${query.get('redirect_uri')}?${new URLSearchParams({ code, state: query.get('state') }).toString()}">${code}</a>`,
        )
        .join(''),
    '/token': async (form) => {
      const email = form.get('code');
      const claims = {
        iss: issuer,
        aud: 'conclave',
        sub: `urn:person:${email}`,
        email,
        email_verified: true,
        groups: groupsOf[email],
      };
      const token = await new SignJWT(claims)
        .setProtectedHeader({ alg: 'RS256' })
        .setExpirationTime('1h')
        .sign(privateKey);
      return { access_token: 'unused', token_type: 'Bearer', expires_in: 3_600, id_token: token };
    },
  };
  const answer = async (request, response) => {
    const { pathname, search } = new URL(request.url, issuer);
    const body = (await routes[pathname]?.(new URLSearchParams(search + (await text(request))))) ?? '';
    const isPage = typeof body === 'string';
    response.setHeader('Content-Type', isPage ? 'text/html; charset=utf-8' : 'application/json');
    response.end(isPage ? body : JSON.stringify(body));
  };
  const server = createServer((request, response) => void answer(request, response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const issuer = `http://127.0.0.1:${server.address().port}`;
  onTestFinished(() => server.close().closeAllConnections());
  return issuer;
}
