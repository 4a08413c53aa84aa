/**
 * Stand-ins for the Dockerfile's base images, assembled from this host's files so that nothing is
 * pulled.
 */
import { readFileSync } from 'node:fs';
import { diskDirectory } from '../../../support/processes/processes.ts';
import { npmCacheMount, type Podman } from './podman.ts';

const dockerfile = readFileSync(new URL('../../../../Dockerfile', import.meta.url), 'utf8');
export const [nodeImage, debianImage] = dockerfile.match(/(?<=^FROM )\S+/gm) ?? [];

/** Both real images have all of these. Neither has git, curl or a compiler. */
const programs = 'sh bash cat env grep install ldd ln rm true';

/**
 * @param registry the npm registry whose packages are in the cache, from which the build installs
 * offline.
 */
export async function importBaseImages(podman: Podman, registry: string): Promise<void> {
  const save = `tar -c . | podman import --quiet --change 'ENV PATH=/usr/local/bin:/usr/bin'`;
  await podman.shell(
    `umask 022; chmod 755 .
    mkdir -p etc root usr/bin usr/local/{bin,etc,lib/node_modules} var/lib/apt/lists/partial
    mkdir -m 1777 tmp
    ln -s usr/bin bin
    echo 'root:x:0:0::/root:/bin/sh' >etc/passwd
    cp $(type -P ${programs}) usr/bin
    cp --parents $(ldd usr/bin/* '${process.execPath}' | grep -oP '\\s\\K/\\S+' | sort -u) .
    # As in the real Debian image, libatomic is missing until apt-get installs it.
    atomic=$(find . -name libatomic.so.1)
    mv "$atomic" var/libatomic1
    printf '%s\\n' '#!/bin/sh' "case \\$* in install*libatomic1*) install /var/libatomic1 /$atomic; esac" >usr/bin/apt-get
    chmod +x usr/bin/apt-get
    ${save} - ${debianImage}

    mv var/libatomic1 "$atomic"
    cp '${process.execPath}' usr/local/bin/node
    cp -r "$(dirname "$(realpath "$(type -P npm)")")/.." usr/local/lib/node_modules/npm
    ln -s ../lib/node_modules/npm/bin/npm-cli.js usr/local/bin/npm
    printf '%s\\n' offline=true cache=${npmCacheMount} 'registry=${registry}' >usr/local/etc/npmrc
    ${save} - ${nodeImage}`,
    diskDirectory(),
  );
}
