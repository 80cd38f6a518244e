/**
 * Keeps files in an object store such as S3, and only their keys in a table. Needs `aws4fetch`.
 *
 * Call `beginUpload` and `downloadUrl` from your HTTP routes. A presigned URL expires, so it does
 * not belong in a live query. The web page sends the file to its URL with PUT, and then calls the
 * command `finish(id)`. The signature of the URL fixes the size of the file. Keep the bucket
 * private, and allow your origin in its CORS rules.
 */
import { AwsClient } from 'aws4fetch';
import { defineApp, Refused, table } from 'rxraft/app';
import type { AppNode } from 'rxraft/app/node';
import { z } from 'zod';

const {
  BUCKET_URL: bucketUrl = '',
  AWS_REGION: region = '',
  AWS_ACCESS_KEY_ID: accessKeyId = '',
  AWS_SECRET_ACCESS_KEY: secretAccessKey = '',
} = process.env;

const s3 = new AwsClient({ service: 's3', region, accessKeyId, secretAccessKey, retries: 0 });
const hour = 3_600_000;
const { app, command, task } = defineApp({
  user: z.string(),
  tables: { files: table(z.object({ owner: z.string(), objectKey: z.string() })) },
});

export const files = app({
  begin: command.internal(z.int().min(1).max(50e6), ({ db, user, schedule }) => {
    if (user === null) throw new Refused('no-user');
    const id = crypto.randomUUID();
    const objectKey = `files/${id}`;
    db.files.set(id, { owner: user, objectKey });
    schedule({ afterMs: hour, key: id }, 'remove', id); // unless the upload finishes
    return { id, objectKey };
  }),
  finish: command(z.uuid(), ({ db, user, cancel }, id) => {
    if (db.files.get(id)?.owner !== user) throw new Refused('not-found');
    cancel('remove', id);
  }),
  // One transaction deletes the record and schedules the task, so a crash leaves no object behind.
  remove: command(z.uuid(), ({ db, user, schedule }, id) => {
    const file = db.files.get(id);
    if (file?.owner !== user) throw new Refused('not-found');
    db.files.delete(id);
    // Backups have only the keys, so keep the object as long as you keep them.
    schedule({ afterMs: 7 * 24 * hour }, 'erase', file.objectKey);
  }),
  erase: task(z.string(), async ({ signal }, objectKey) => {
    const { ok, status } = await s3.fetch(`${bucketUrl}/${objectKey}`, {
      method: 'DELETE',
      signal,
    });
    if (!ok && status !== 404) throw new Error(`the object store answered ${status}`);
  }),
});

async function presign(method: string, objectKey: string, headers = {}): Promise<string> {
  const url = `${bucketUrl}/${objectKey}?X-Amz-Expires=300`;
  return (await s3.sign(url, { method, headers, aws: { signQuery: true, allHeaders: true } })).url;
}

export async function beginUpload(
  node: AppNode<typeof files>,
  user: string,
  bytes: number,
): Promise<{ id: string; url: string }> {
  const { id, objectKey } = await node.as(user).command.begin(bytes);
  return { id, url: await presign('PUT', objectKey, { 'content-length': `${bytes}` }) };
}

export async function downloadUrl(
  node: AppNode<typeof files>,
  user: string,
  id: string,
): Promise<string | null> {
  const file = await node.read((db) => db.files.get(id));
  return file?.owner === user ? presign('GET', file.objectKey) : null;
}
