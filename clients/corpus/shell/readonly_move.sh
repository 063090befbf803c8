#!/bin/sh
# A store is moved after a rehearsal, from a container whose directories are read-only.
new=sqlite:$PWD/new.db
leasehold once schema --version 1 -- echo "migration 1"
leasehold move --rehearsal --to "$new" >/dev/null
leasehold once schema --version 2 -- echo "migration 2"
(cd /proc && HOME=/proc TMPDIR=/proc leasehold move --final --to "$new" --overwrite >/dev/null) || exit
leasehold --store "$new" once schema --version 2 -- echo "migration 2 again"
