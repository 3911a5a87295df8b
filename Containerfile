# SPDX-License-Identifier: Apache-2.0
# Builds Pantera on any machine with docker or podman. The image has the same files as that of packaging/image.
#
#     docker build -f Containerfile -t pantera .                  the image
#     docker build -f Containerfile --target portable -o . .      the portable archive, into this folder
ARG DEBIAN=debian:12-slim
ARG MICROMAMBA=mambaorg/micromamba:2

FROM $MICROMAMBA AS micromamba

FROM $DEBIAN AS build
WORKDIR /source
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY scripts/deps scripts/progress scripts/toolchain scripts/
COPY .python-version .
RUN scripts/deps image && scripts/toolchain gcc cmake python3
ENV PATH=/source/build/tools/toolchain/bin:$PATH
COPY . .
RUN packaging/image && packaging/portable && mkdir /image && tar -xpf build/packages/pantera-root.tar -C /image

FROM scratch AS portable
COPY --from=build /source/build/packages/pantera-*.tar.gz /

FROM scratch AS image
COPY --from=build /image /
USER 10001:10001
WORKDIR /var/lib/pantera
ENV PATH=/usr/bin PANTERA_HOME=/var/lib/pantera PANTERA_NODE_IN_CONTAINER=true
VOLUME /var/lib/pantera
EXPOSE 8080 8086 8087 7070
ENTRYPOINT ["/usr/bin/panterad"]
