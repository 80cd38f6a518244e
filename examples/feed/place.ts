/** Where the nodes listen, and where their files are. Change the hosts to use several machines. */
import { readlinkSync } from 'node:fs';
import { diskStore } from 'rxraft/storage/disk';

export const founders = ['a', 'b', 'c'];
/** Each node knows the addresses of the spare ids d, e and f from the start. */
export const ids = [...founders, 'd', 'e', 'f'];

function addresses(ports: string | undefined, first: number): Map<string, string> {
  const portOf = (at: number): string | number => ports?.split(',')[at] ?? first + at;
  return new Map(ids.map((id, at) => [id, `127.0.0.1:${portOf(at)}`]));
}

/** The ports with TLS, for other nodes. */
export const peers = addresses(process.env['PORTS'], 7001);
/** The ports for clients. */
export const pages = addresses(process.env['PAGES'], 3001);
export const urlOf = (id: string): string => `http://${pages.get(id) ?? ''}`;

export const home = 'data/feed';
export const socketOf = (id: string): string => `${home}/${id}.sock`;

/** The link `current` points to the folder of the cluster, which has a folder for each node. */
export const currentCluster = (): string => readlinkSync(`${home}/current`);

/** The folder of a replaced node moves here, so that its id neither starts nor joins again. */
export const removedFolder = (id: string): string => `${home}/${currentCluster()}-removed/${id}`;

export const openStore = (cluster: string, id: string) =>
  diskStore({ cluster, id, folder: `${home}/${cluster}/${id}` });
