import { UsageError } from '@flotilla/base';
import { TlsIdentity, type TlsMaterial } from '@flotilla/transport';

/** Checks that the certificate names this store, since peers would reject it otherwise. */
export function storeIdentity(id: string, material: TlsMaterial): TlsIdentity {
  const identity = new TlsIdentity(material);
  const { name } = identity;
  if (name?.role === 'store' && name.id === id) return identity;
  throw new UsageError(
    `the certificate identifies ${name?.role} ${name?.id}, but this is store ${id}: it needs the URI ` +
      `flotilla://${name?.cluster}/store/${id}`,
  );
}
